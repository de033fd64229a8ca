resource "aws_s3_bucket" "replicated" {
  for_each      = toset(["source", "replica"])
  bucket        = each.key
  force_destroy = true
}

resource "aws_s3_bucket_versioning" "replicated" {
  for_each = aws_s3_bucket.replicated
  bucket   = each.value.id
  versioning_configuration {
    status = "Enabled"
  }
}

resource "aws_s3_bucket_replication_configuration" "replicated" {
  depends_on = [aws_s3_bucket_versioning.replicated]
  bucket     = aws_s3_bucket.replicated["source"].id
  role       = "arn:aws:iam::123456789012:role/unused"

  rule {
    status = "Enabled"
    filter {}
    delete_marker_replication {
      status = var.updated ? "Disabled" : "Enabled"
    }
    destination {
      bucket = aws_s3_bucket.replicated["replica"].arn
    }
  }

  rule {
    id       = "tagged"
    priority = 2
    status   = "Enabled"
    filter {
      and {
        prefix = "reports/"
        tags   = { keep = "yes", team = "finance" }
      }
    }
    delete_marker_replication {
      status = "Disabled"
    }
    destination {
      bucket        = aws_s3_bucket.replicated["replica"].arn
      storage_class = "STANDARD_IA"
      metrics {
        status = "Enabled"
      }
    }
  }
}
