# frozen_string_literal: true

require 'fileutils'
require 'json'

# The directory environment in which Puppet compiles: a project, a control repository, or an empty directory. Puppet itself reads
# its `environment.conf` and `hiera.yaml`, and finds its modules.
class Environment
  # `path` is the environment's directory. Puppet starts in `start`.
  attr_reader :path, :start

  def initialize(directory)
    @directory = directory
    @root = @path = "#{directory}/code/environments/production"
    @start = '/'
    FileUtils.mkdir_p(@root)
  end

  # Makes this folder the environment, and returns its new path.
  def use(folder)
    Dir.rmdir(@root)
    File.rename(folder, @root)
    @root
  end

  # Returns the path of the manifest. The folder has
  #   tree/         the files of the project
  #   installed/    the modules of its Puppetfile, with their paths from the directory (optional)
  #   action.json   {"directory": "puppet", "path": "puppet/manifests/site.pp"}, both from the root of the project
  def use_project(folder)
    action = JSON.parse(File.read("#{folder}/action.json"))
    use("#{folder}/tree")
    @start = File.expand_path("./#{action['directory']}", @root)
    @path = named(@start)
    add_installed("#{folder}/installed", @start) if Dir.exist?("#{folder}/installed")
    File.expand_path("./#{action['path']}", @root)
  end

  # Lets the environment find the modules that the action has beside it. Call this when they are there.
  def complete
    file = "#{@path}/environment.conf"
    return if Dir.empty?("#{@directory}/modules") || !File.exist?(file)

    text = File.read(file).sub(/^\s*modulepath\s*=\s*["']?[^"'\s]+/) do |setting|
      setting.include?('$basemodulepath') ? setting : "#{setting}:#{@directory}/modules"
    end
    File.write(file, text)
  end

  # The configuration of Hiera's first layer. Puppet ignores one of version 3 in an environment, and accepts it only here.
  def global_hiera
    of_action, own = "#{@directory}/hiera/hiera.yaml", "#{@path}/hiera.yaml"
    is_old = File.exist?(own) && File.binread(own).match?(/^:(backends|hierarchy):/)
    return of_action unless is_old && @start != '/' && !File.exist?(of_action)

    File.rename(own, "#{own}.global")
    "#{own}.global"
  end

  private

  # The name of an environment is that of its directory. It is `production`, unless the project has several.
  def named(folder)
    usual = "#{File.dirname(folder)}/production"
    return folder if File.basename(File.dirname(folder)) == 'environments' || File.exist?(usual)

    File.symlink(folder, usual)
    usual
  end

  def add_installed(from, to)
    FileUtils.mkdir_p(to)
    Dir.children(from).each do |name|
      source, target = "#{from}/#{name}", "#{to}/#{name}"
      File.directory?(target) ? add_installed(source, target) : File.rename(source, target)
    end
  end
end
