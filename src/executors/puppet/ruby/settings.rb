# frozen_string_literal: true

require 'fileutils'

# Puppet's settings for one run. Everything that Puppet writes for itself is in the run's directory.
#
# Only the action counts: the configuration, modules and data of a Puppet agent on this host are not used. The exception is
# modules that were installed as packages, because those with the types cron, mount and so on are a part of Puppet.
module Settings
  # Puppet would make these itself, but needs more than a second for it.
  FOLDERS = %w[conf code log public run var/state].freeze

  # Returns the options for `puppet apply`. Versions that don't know a setting ignore it.
  def self.write(directory, environment, noop:, diff:)
    FileUtils.mkdir_p(FOLDERS.map { |folder| "#{directory}/#{folder}" })
    File.write("#{directory}/conf/puppet.conf", <<~CONF)
      [main]
      codedir = #{directory}/code
      rundir = #{directory}/run
      logdir = #{directory}/log
      publicdir = #{directory}/public
      environmentpath = #{File.dirname(environment.path)}
      environment = #{File.basename(environment.path)}
      hiera_config = #{environment.global_hiera}
      basemodulepath = #{directory}/modules:/usr/share/puppet/modules:/opt/puppetlabs/puppet/modules
      factpath = #{directory}/ruby/facts
      settings_catalog = false
      noop = #{noop}
      show_diff = #{diff}
      evaltrace = true
      log_level = info
      logdest = rscaler
      reports = rscaler
    CONF
    ["--confdir=#{directory}/conf", "--vardir=#{directory}/var", '--detailed-exitcodes']
  end
end
