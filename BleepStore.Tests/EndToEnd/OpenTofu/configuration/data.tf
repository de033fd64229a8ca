data "aws_caller_identity" "current" {}

data "aws_canonical_user_id" "current" {}

data "aws_iam_policy" "read_only" {
  name = "AmazonS3ReadOnlyAccess"
}

data "aws_iam_policy" "access" {
  arn = aws_iam_policy.access.arn
}

data "aws_iam_user" "renamed" {
  user_name = aws_iam_user.renamed.name
}

data "aws_iam_users" "staff" {
  path_prefix = aws_iam_user.renamed.path
}

data "aws_iam_access_keys" "app" {
  user       = aws_iam_user.app.name
  depends_on = [aws_iam_access_key.app, aws_iam_access_key.disabled]
}

data "aws_iam_group" "blue" {
  group_name = aws_iam_group_membership.blue.group
}

data "aws_iam_role" "builder" {
  name = aws_iam_role.builder.name
}

data "aws_iam_roles" "ci" {
  path_prefix = aws_iam_role.builder.path
}

data "aws_iam_openid_connect_provider" "idp" {
  url        = "https://idp.example.com/realms/main"
  depends_on = [aws_iam_openid_connect_provider.idp]
}

data "aws_s3_bucket" "plain" {
  bucket = aws_s3_bucket.plain.id
}

data "aws_s3_bucket_policy" "configured" {
  bucket = aws_s3_bucket_policy.configured.bucket
}

data "aws_s3_object" "page" {
  bucket = aws_s3_object.page.bucket
  key    = aws_s3_object.page.key
}

data "aws_s3_objects" "site" {
  bucket     = aws_s3_bucket.plain.id
  prefix     = "site/"
  depends_on = [aws_s3_object.page]
}

output "read" {
  value = {
    policy_actions = sort(flatten([jsondecode(data.aws_iam_policy.access.policy).Statement[0].Action]))
    user_tags      = data.aws_iam_user.renamed.tags
    users          = data.aws_iam_users.staff.names
    key_statuses   = sort(data.aws_iam_access_keys.app.access_keys[*].status)
    members        = data.aws_iam_group.blue.users[*].user_name
    role           = data.aws_iam_role.builder.description
    roles          = data.aws_iam_roles.ci.names
    client_ids     = sort(data.aws_iam_openid_connect_provider.idp.client_id_list)
    bucket_region  = data.aws_s3_bucket.plain.bucket_region
    bucket_action  = jsondecode(data.aws_s3_bucket_policy.configured.policy).Statement[0].Action
    body           = data.aws_s3_object.page.body
    keys           = data.aws_s3_objects.site.keys
  }
}
