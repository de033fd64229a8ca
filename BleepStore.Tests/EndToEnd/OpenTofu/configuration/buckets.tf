resource "aws_s3_bucket" "plain" {
  bucket = "plain"
  tags   = local.tags
}

# The test adds versions and delete markers that OpenTofu does not know about.
resource "aws_s3_bucket" "configured" {
  bucket        = "configured"
  force_destroy = true
  tags          = var.updated ? {} : local.tags
}

resource "aws_s3_bucket" "locked" {
  bucket              = "locked"
  object_lock_enabled = true
  force_destroy       = true
}

resource "aws_s3_bucket" "logs" {
  bucket_prefix = "logs-"
  force_destroy = true
}

resource "aws_s3_bucket_versioning" "configured" {
  bucket = aws_s3_bucket.configured.id
  versioning_configuration {
    status = var.updated ? "Suspended" : "Enabled"
  }
}

resource "aws_s3_bucket_object_lock_configuration" "locked" {
  bucket = aws_s3_bucket.locked.id
  rule {
    default_retention {
      mode = "GOVERNANCE"
      days = var.updated ? 2 : 1
    }
  }
}

resource "aws_s3_bucket_ownership_controls" "configured" {
  bucket = aws_s3_bucket.configured.id
  rule {
    object_ownership = var.updated ? "BucketOwnerPreferred" : "ObjectWriter"
  }
}

resource "aws_s3_bucket_acl" "canned" {
  bucket = aws_s3_bucket.plain.id
  acl    = var.updated ? "private" : "public-read"
}

resource "aws_s3_bucket_acl" "grants" {
  bucket = aws_s3_bucket.logs.id
  access_control_policy {
    owner {
      id = data.aws_canonical_user_id.current.id
    }
    grant {
      permission = "FULL_CONTROL"
      grantee {
        type = "CanonicalUser"
        id   = data.aws_canonical_user_id.current.id
      }
    }
    grant {
      permission = var.updated ? "READ_ACP" : "WRITE"
      grantee {
        type = "Group"
        uri  = "http://acs.amazonaws.com/groups/s3/LogDelivery"
      }
    }
  }
}

resource "aws_s3_bucket_public_access_block" "configured" {
  bucket                  = aws_s3_bucket.configured.id
  block_public_acls       = var.updated
  block_public_policy     = var.updated
  ignore_public_acls      = !var.updated
  restrict_public_buckets = !var.updated
}

resource "aws_s3_bucket_policy" "configured" {
  bucket = aws_s3_bucket.configured.id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Principal = { AWS = var.updated ? [aws_iam_user.app.arn, aws_iam_role.builder.arn] : [aws_iam_user.app.arn] }
      Action    = "s3:GetObject"
      Resource  = "${aws_s3_bucket.configured.arn}/*"
    }]
  })
}

resource "aws_s3_bucket_cors_configuration" "configured" {
  bucket = aws_s3_bucket.configured.id
  cors_rule {
    id              = var.updated ? "two" : "one"
    allowed_methods = var.updated ? ["GET", "PUT"] : ["GET"]
    allowed_origins = var.updated ? ["https://*.example.com"] : ["*"]
    allowed_headers = var.updated ? ["*"] : null
    expose_headers  = var.updated ? null : ["ETag"]
    max_age_seconds = var.updated ? 60 : null
  }
}

resource "aws_s3_bucket_server_side_encryption_configuration" "configured" {
  bucket = aws_s3_bucket.configured.id
  rule {
    bucket_key_enabled       = var.updated
    blocked_encryption_types = var.updated ? ["SSE-C"] : ["NONE"]
    apply_server_side_encryption_by_default {
      sse_algorithm     = var.updated ? "aws:kms" : "AES256"
      kms_master_key_id = var.updated ? "alias/aws/s3" : null
    }
  }
}

resource "aws_s3_bucket_server_side_encryption_configuration" "minimal" {
  bucket = aws_s3_bucket.locked.id
  rule {
    apply_server_side_encryption_by_default {
      sse_algorithm = "AES256"
    }
  }
}

resource "aws_s3_bucket_lifecycle_configuration" "configured" {
  bucket                                 = aws_s3_bucket_versioning.configured.bucket
  transition_default_minimum_object_size = var.updated ? "varies_by_storage_class" : null

  rule {
    id     = "prefix"
    status = var.updated ? "Disabled" : "Enabled"
    filter {
      prefix = var.updated ? "temp/" : "tmp/"
    }
    expiration {
      days = var.updated ? 14 : 7
    }
    abort_incomplete_multipart_upload {
      days_after_initiation = var.updated ? 2 : 1
    }
  }

  rule {
    id     = "all"
    status = "Enabled"
    filter {}
    expiration {
      expired_object_delete_marker = true
    }
    noncurrent_version_expiration {
      noncurrent_days           = var.updated ? 60 : 30
      newer_noncurrent_versions = var.updated ? 3 : null
    }
  }

  rule {
    id     = "combined"
    status = "Enabled"
    filter {
      and {
        prefix                   = "large/"
        tags                     = local.tags
        object_size_greater_than = var.updated ? 2048 : null
        object_size_less_than    = var.updated ? null : 4096
      }
    }
    expiration {
      date = var.updated ? "2100-01-01T00:00:00Z" : "2099-01-01T00:00:00Z"
    }
  }

  rule {
    id     = "tag"
    status = "Enabled"
    filter {
      tag {
        key   = "expires"
        value = var.updated ? "soon" : "yes"
      }
    }
    expiration {
      days = 1
    }
  }
}

resource "aws_s3_bucket_website_configuration" "site" {
  bucket = aws_s3_bucket.configured.id
  index_document {
    suffix = var.updated ? "home.html" : "index.html"
  }
  error_document {
    key = var.updated ? "404.html" : "error.html"
  }
  routing_rule {
    condition {
      key_prefix_equals               = "docs/"
      http_error_code_returned_equals = var.updated ? "404" : null
    }
    redirect {
      replace_key_prefix_with = var.updated ? "manual/" : "documents/"
      http_redirect_code      = var.updated ? "302" : null
    }
  }
}

resource "aws_s3_bucket_website_configuration" "redirect" {
  bucket = aws_s3_bucket.plain.id
  redirect_all_requests_to {
    host_name = var.updated ? "www.example.com" : "example.com"
    protocol  = var.updated ? "https" : null
  }
}

resource "aws_s3_bucket_logging" "configured" {
  bucket        = aws_s3_bucket.configured.id
  target_bucket = aws_s3_bucket.logs.id
  target_prefix = var.updated ? "access/" : "log/"

  dynamic "target_object_key_format" {
    for_each = var.updated ? [1] : []
    content {
      partitioned_prefix {
        partition_date_source = "EventTime"
      }
    }
  }
}

resource "aws_s3_bucket_notification" "configured" {
  bucket = aws_s3_bucket.configured.id
  queue {
    queue_arn     = "arn:aws:sqs:us-east-1:000000000000:hook"
    events        = var.updated ? ["s3:ObjectCreated:Put", "s3:ObjectCreated:Copy"] : ["s3:ObjectCreated:*"]
    filter_prefix = var.updated ? "pictures/" : null
    filter_suffix = ".jpg"
  }
  topic {
    topic_arn     = "arn:aws:sns:us-east-1:000000000000:hook"
    events        = ["s3:ObjectRemoved:*"]
    filter_suffix = var.updated ? ".png" : ".jpg"
  }
  lambda_function {
    lambda_function_arn = "arn:aws:lambda:us-east-1:000000000000:function:hook"
    events              = [var.updated ? "s3:ObjectTagging:Put" : "s3:ObjectAcl:Put"]
  }
}

resource "aws_s3_bucket_request_payment_configuration" "logs" {
  bucket = aws_s3_bucket.logs.id
  payer  = var.updated ? "BucketOwner" : "Requester"
}

resource "aws_s3_bucket_accelerate_configuration" "configured" {
  bucket = aws_s3_bucket.configured.id
  status = var.updated ? "Suspended" : "Enabled"
}
