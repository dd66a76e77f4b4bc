# The settings of this peer. `rscaler init` and `rscaler join` add its addresses.
# The manual in /usr/share/doc/rscaler lists all settings. After a change: systemctl restart rscaler

data_dir: /var/lib/rscaler
