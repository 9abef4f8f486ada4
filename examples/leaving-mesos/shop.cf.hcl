app "shop" {
  platform  = marathon.main
  image     = local.image
  command   = local.serve
  instances = 3
  cpus      = 0.05
  memory    = "32MB"
  env       = { VERSION = "1" }

  port "http" {
    route { host = "shop.example.com" }
  }

  health {
    http     = "/"
    interval = "5s"
  }

  marathon { taskKillGracePeriodSeconds = 5 }
}
