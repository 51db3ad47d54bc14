# A team's backups: daily and weekly into a locked vault, each with a copy in Ireland, of every table with the tag.
variable "endpoint" {}
provider "aws" {
  region                  = "us-east-1"
  skip_metadata_api_check = true
  max_retries             = 2
  endpoints {
    backup   = var.endpoint
    dynamodb = var.endpoint
    sts      = var.endpoint
    iam      = var.endpoint
  }
}
data "aws_caller_identity" "current" {}

resource "aws_dynamodb_table" "orders" {
  name         = "orders"
  billing_mode = "PAY_PER_REQUEST"
  hash_key     = "day"
  tags         = { backup = "daily" }
  attribute {
    name = "day"
    type = "N"
  }
}

resource "aws_backup_vault" "nightly" {
  name          = "nightly"
  force_destroy = true
  tags          = { team = "shop" }
}
resource "aws_backup_vault_lock_configuration" "nightly" {
  backup_vault_name  = aws_backup_vault.nightly.name
  min_retention_days = 7
  max_retention_days = 365
}
resource "aws_backup_vault" "offsite" {
  region        = "eu-west-1"
  name          = "offsite"
  force_destroy = true
}
resource "aws_backup_vault_policy" "offsite" {
  region            = "eu-west-1"
  backup_vault_name = aws_backup_vault.offsite.name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Principal = { AWS = "arn:aws:iam::${data.aws_caller_identity.current.account_id}:root" }
      Action    = "backup:CopyIntoBackupVault"
      Resource  = "*"
    }]
  })
}

resource "aws_backup_plan" "shop" {
  name = "shop"
  tags = { team = "shop" }
  # On Sundays only the weekly rule takes a backup, so it needs a copy of its own.
  dynamic "rule" {
    for_each = { daily = { days = "*", kept = 35 }, weekly = { days = "SUN", kept = 90 } }
    content {
      rule_name         = rule.key
      target_vault_name = aws_backup_vault.nightly.name
      schedule          = "cron(0 5 ? * ${rule.value.days} *)"
      lifecycle { delete_after = rule.value.kept }
      copy_action {
        destination_vault_arn = aws_backup_vault.offsite.arn
        lifecycle { delete_after = rule.value.kept }
      }
    }
  }
}
resource "aws_backup_selection" "tagged" {
  name         = "tagged"
  plan_id      = aws_backup_plan.shop.id
  iam_role_arn = "arn:aws:iam::${data.aws_caller_identity.current.account_id}:role/backup"
  selection_tag {
    type  = "STRINGEQUALS"
    key   = "backup"
    value = "daily"
  }
}
resource "aws_backup_region_settings" "home" {
  resource_type_opt_in_preference = { DynamoDB = true }
}
