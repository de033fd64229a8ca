resource "aws_s3_object" "page" {
  bucket                 = aws_s3_bucket.plain.id
  key                    = "site/café +1.txt"
  content                = var.updated ? "second" : "first"
  etag                   = md5(var.updated ? "second" : "first")
  content_type           = var.updated ? "text/html" : "text/plain"
  cache_control          = var.updated ? "no-store" : "max-age=60"
  content_disposition    = var.updated ? "inline" : "attachment"
  content_encoding       = var.updated ? "identity" : null
  content_language       = var.updated ? "de" : "en"
  storage_class          = var.updated ? "STANDARD_IA" : "STANDARD"
  website_redirect       = var.updated ? "/new" : "/old"
  server_side_encryption = var.updated ? "AES256" : null
  metadata               = { revision = var.updated ? "2" : "1" }
}

# Tags and the ACL change without a new upload.
resource "aws_s3_object" "tagged" {
  bucket             = aws_s3_bucket.plain.id
  key                = "tagged"
  content            = "unchanged"
  checksum_algorithm = "SHA256"
  acl                = var.updated ? "public-read" : "private"
  tags               = local.tags
}

resource "aws_s3_object" "locked" {
  bucket                        = aws_s3_bucket_object_lock_configuration.locked.bucket
  key                           = "contract"
  content                       = "signed"
  force_destroy                 = true
  object_lock_mode              = "GOVERNANCE"
  object_lock_retain_until_date = var.updated ? "2098-01-01T00:00:00Z" : "2099-01-01T00:00:00Z"
  object_lock_legal_hold_status = var.updated ? "ON" : "OFF"
}

resource "aws_s3_object" "kms" {
  bucket                 = aws_s3_bucket.plain.id
  key                    = "kms"
  content                = var.updated ? "second" : "first"
  server_side_encryption = "aws:kms"
  kms_key_id             = "arn:aws:kms:us-east-1:123456789012:alias/aws/s3"
}

resource "aws_s3_object_copy" "copy" {
  bucket             = aws_s3_bucket.plain.id
  key                = "copy"
  source             = "${aws_s3_object.tagged.bucket}/${aws_s3_object.tagged.key}"
  metadata_directive = "REPLACE"
  tagging_directive  = "REPLACE"
  content_type       = var.updated ? "text/html" : "text/plain"
  metadata           = { revision = var.updated ? "2" : "1" }
  tags               = local.tags
}
