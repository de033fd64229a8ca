# OpenTofuTests removes these resources from the state, then adds this file to the configuration.

import {
  to = aws_iam_user.renamed
  id = "anne"
}

import {
  to = aws_iam_access_key.disabled
  id = var.imported_access_key
}

import {
  to = aws_iam_role.builder
  id = "builder"
}

import {
  to = aws_iam_policy.access
  id = "arn:aws:iam::${data.aws_caller_identity.current.account_id}:policy/apps/access"
}

import {
  to = aws_iam_openid_connect_provider.idp
  id = "arn:aws:iam::${data.aws_caller_identity.current.account_id}:oidc-provider/idp.example.com/realms/main"
}

import {
  to = aws_s3_bucket.plain
  id = "plain"
}

import {
  to = aws_s3_bucket_lifecycle_configuration.configured
  id = "configured"
}

import {
  to = aws_s3_bucket_policy.configured
  id = "configured"
}

variable "imported_access_key" {
  type = string
}
