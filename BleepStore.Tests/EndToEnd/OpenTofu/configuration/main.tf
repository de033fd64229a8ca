# Every IAM and S3 resource that BleepStore supports. OpenTofuTests applies it with updated = false, then with updated = true.

terraform {
  required_providers {
    aws = {
      source = "registry.terraform.io/hashicorp/aws"
    }
  }
}

variable "endpoint" {
  type = string
}

variable "updated" {
  type    = bool
  default = false
}

provider "aws" {
  region                      = "us-east-1"
  s3_use_path_style           = true
  skip_metadata_api_check     = true
  skip_requesting_account_id  = true
  skip_credentials_validation = true

  endpoints {
    iam = var.endpoint
    s3  = var.endpoint
    sts = var.endpoint
  }
}

locals {
  # The update changes one tag, removes one and adds one.
  tags = var.updated ? { changed = "two", added = "é +" } : { changed = "one", removed = "" }
}
