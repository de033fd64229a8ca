data "aws_iam_policy_document" "access" {
  statement {
    actions   = var.updated ? ["s3:GetObject", "s3:PutObject"] : ["s3:GetObject"]
    resources = ["arn:aws:s3:::plain/*"]
  }
}

locals {
  access = data.aws_iam_policy_document.access.json
}

resource "aws_iam_user" "renamed" {
  name = var.updated ? "anne" : "ann"
  path = var.updated ? "/staff/" : "/"
  tags = local.tags
}

resource "aws_iam_user" "app" {
  name = "app"
}

# The test gives this user a key and policies that OpenTofu does not know about.
resource "aws_iam_user" "forced" {
  name          = "forced"
  force_destroy = true
}

resource "aws_iam_access_key" "app" {
  user = aws_iam_user.app.name
}

resource "aws_iam_access_key" "disabled" {
  user   = aws_iam_user.app.name
  status = var.updated ? "Inactive" : "Active"
}

resource "aws_iam_group" "renamed" {
  name = var.updated ? "authors" : "writers"
  path = var.updated ? "/staff/" : "/"
}

resource "aws_iam_group" "team" {
  for_each = toset(["red", "green", "blue"])
  name     = each.key
}

resource "aws_iam_user_group_membership" "app" {
  user   = aws_iam_user.app.name
  groups = [aws_iam_group.team[var.updated ? "green" : "red"].name]
}

resource "aws_iam_group_membership" "blue" {
  name  = "blue"
  group = aws_iam_group.team["blue"].name
  users = [var.updated ? aws_iam_user.forced.name : aws_iam_user.app.name]
}

resource "aws_iam_openid_connect_provider" "idp" {
  url             = "https://idp.example.com/realms/main"
  client_id_list  = var.updated ? ["storage", "new"] : ["storage", "old"]
  thumbprint_list = [var.updated ? sha1("two") : sha1("one")]
  tags            = local.tags
}

resource "aws_iam_role" "builder" {
  name                 = "builder"
  path                 = "/ci/"
  description          = var.updated ? "Publishes builds" : "Builds"
  max_session_duration = var.updated ? 7200 : 3600
  tags                 = local.tags
  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      {
        Effect    = "Allow"
        Action    = "sts:AssumeRoleWithWebIdentity"
        Principal = { Federated = aws_iam_openid_connect_provider.idp.arn }
        Condition = { StringLike = { "idp.example.com/realms/main:sub" = var.updated ? "releases/*" : "builds/*" } }
      },
      { Effect = "Allow", Action = "sts:AssumeRole", Principal = { AWS = aws_iam_user.app.arn } },
    ]
  })
}

resource "aws_iam_role" "forced" {
  name_prefix           = "forced-"
  description           = var.updated ? null : "Removed by the update"
  force_detach_policies = true
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { AWS = data.aws_caller_identity.current.account_id } }]
  })
}

# The test adds versions up to the limit, so that the update must delete the oldest.
resource "aws_iam_policy" "access" {
  name        = "access"
  path        = "/apps/"
  description = "Access to the plain bucket"
  policy      = local.access
  tags        = local.tags
}

resource "aws_iam_policy" "shared" {
  name   = "shared"
  policy = local.access
}

resource "aws_iam_user_policy" "app" {
  name   = "inline"
  user   = aws_iam_user.app.name
  policy = local.access
}

resource "aws_iam_group_policy" "red" {
  name   = "inline"
  group  = aws_iam_group.team["red"].name
  policy = local.access
}

resource "aws_iam_role_policy" "builder" {
  name   = "inline"
  role   = aws_iam_role.builder.name
  policy = local.access
}

resource "aws_iam_user_policy_attachment" "app" {
  user       = aws_iam_user.app.name
  policy_arn = aws_iam_policy.access.arn
}

resource "aws_iam_group_policy_attachment" "red" {
  group      = aws_iam_group.team["red"].name
  policy_arn = aws_iam_policy.access.arn
}

resource "aws_iam_role_policy_attachment" "builder" {
  role       = aws_iam_role.builder.name
  policy_arn = var.updated ? aws_iam_policy.access.arn : data.aws_iam_policy.read_only.arn
}

resource "aws_iam_policy_attachment" "shared" {
  name       = "shared"
  policy_arn = aws_iam_policy.shared.arn
  users      = var.updated ? [] : [aws_iam_user.forced.name]
  groups     = [aws_iam_group.team[var.updated ? "green" : "blue"].name]
  roles      = var.updated ? [aws_iam_role.forced.name] : []
}

resource "aws_iam_user_policies_exclusive" "app" {
  user_name    = aws_iam_user.app.name
  policy_names = [aws_iam_user_policy.app.name]
}

resource "aws_iam_group_policies_exclusive" "red" {
  group_name   = aws_iam_group.team["red"].name
  policy_names = [aws_iam_group_policy.red.name]
}

resource "aws_iam_role_policies_exclusive" "builder" {
  role_name    = aws_iam_role.builder.name
  policy_names = [aws_iam_role_policy.builder.name]
}

resource "aws_iam_user_policy_attachments_exclusive" "app" {
  user_name   = aws_iam_user.app.name
  policy_arns = [aws_iam_user_policy_attachment.app.policy_arn]
}

resource "aws_iam_group_policy_attachments_exclusive" "red" {
  group_name  = aws_iam_group.team["red"].name
  policy_arns = [aws_iam_group_policy_attachment.red.policy_arn]
}

resource "aws_iam_role_policy_attachments_exclusive" "builder" {
  role_name   = aws_iam_role.builder.name
  policy_arns = [aws_iam_role_policy_attachment.builder.policy_arn]
}
