# frozen_string_literal: true

require 'json'
require 'fileutils'
require_relative 'environment'

# The files that came with the action. Brings them into the form that Puppet expects.
class Input
  Error = Class.new(StandardError)

  MODULE_NAME = /\A[a-z][a-z0-9_]*\z/.freeze
  MODULE_PARTS = %w[metadata.json manifests lib functions types files templates data plans tasks facts.d].freeze
  HIERARCHY = <<~YAML
    version: 5
    hierarchy:
      - {name: common, path: "%s"}
    defaults: {datadir: ., data_hash: yaml_data}
  YAML

  attr_reader :environment

  def initialize(directory)
    @directory = directory
    @environment = Environment.new(directory)
  end

  # Returns the path of the manifest.
  def unpack
    manifest = unpack_project
    unpack_modules(may_be_environment: manifest.nil?)
    unpack_hiera
    environment.complete
    manifest || Dir["#{@directory}/manifest/*"].first or raise Error, 'there is no manifest'
  end

  private

  # Returns the path of the project's manifest, if there is a project.
  def unpack_project
    archive = "#{@directory}/project.tar.gz"
    return unless File.exist?(archive)

    unpacked = "#{@directory}/project"
    extract(archive, unpacked)
    manifest = environment.use_project(unpacked)
    # A project that is a module says so.
    about = "#{environment.start}/metadata.json"
    @own_module = environment.start if File.exist?(about) && Dir.exist?("#{environment.start}/manifests")
    manifest
  end

  # An archive can have one module or several: `name/`, `author-name-1.2.3/`, the module's files without a folder, modules in
  # a folder `modules/`, or a control repository.
  def unpack_modules(may_be_environment:)
    archives = "#{@directory}/archives"
    FileUtils.mkdir_p("#{@directory}/modules")
    FileUtils.mv("#{@directory}/modules", archives)
    FileUtils.mkdir("#{@directory}/modules")
    folders = Dir["#{archives}/*"].sort.map do |archive|
      folder = "#{@directory}/unpacked/#{File.basename(archive)}/#{File.basename(archive).sub(/\.(tgz|tar(\.\w+)?)\z/, '')}"
      extract(archive, folder)
      [archive, folder, control_repository_in(folder)]
    end
    controls, others = folders.partition { |_, _, control| control }
    others.each do |archive, folder|
      modules = modules_in(folder)
      raise Error, "#{File.basename(archive)} has no Puppet module" if modules.empty?

      modules.each { |inner| add_module(inner, archive) }
    end
    is_environment = may_be_environment && controls.size == 1
    controls.each do |archive, _, control|
      add_control_repository(is_environment ? environment.use(control) : control, archive, is_environment)
    end
    link_module(@own_module) if @own_module
  end

  def control_repository_in(folder)
    [folder, *Dir["#{folder}/*/"].map { |inner| inner.chomp('/') }].find do |top|
      has = ->(*paths) { paths.any? { |path| File.exist?("#{top}/#{path}") } }
      next true if has.call('environment.conf')
      next false if has.call('metadata.json', 'manifests/init.pp')

      has.call('manifests', 'hiera.yaml', 'Puppetfile') && has.call('modules', 'site-modules', 'site')
    end
  end

  # Its modules stay where they are, because `environment.conf` says in which order they count.
  def add_control_repository(folder, archive, is_environment)
    if !is_environment && File.exist?("#{folder}/hiera.yaml")
      puts "warning: only the modules of #{File.basename(archive)} are used, since the action has another environment, too"
    end
    inner = Dir["#{folder}/*/"].map { |path| path.chomp('/') }
    inner.reject! { |path| %w[data hieradata manifests spec].include?(File.basename(path)) }
    inner.sort_by { |path| [File.basename(path).start_with?('site') ? 0 : 1, path] }.each do |path|
      modules_in(path, 1).each { |found| link_module(found) }
    end
  end

  def link_module(folder)
    name = module_name(folder)
    place = "#{@directory}/modules/#{name}"
    File.symlink(folder, place) if name.match?(MODULE_NAME) && !File.exist?(place)
  end

  def modules_in(folder, depth = 0)
    is_module = !Dir.exist?("#{folder}/modules") && MODULE_PARTS.any? { |part| File.exist?("#{folder}/#{part}") }
    return [folder] if is_module

    depth == 3 ? [] : Dir["#{folder}/*/"].flat_map { |inner| modules_in(inner.chomp('/'), depth + 1) }
  end

  def add_module(folder, archive)
    name = module_name(folder)
    raise Error, "#{File.basename(archive)}: #{name} can't be the name of a module" unless name.match?(MODULE_NAME)

    place = "#{@directory}/modules/#{name}"
    raise Error, "the module #{name} is in more than one archive" if File.exist?(place)

    FileUtils.mv(folder, place)
  end

  # `metadata.json` has the full name, `author-name` or `author/name`.
  def module_name(folder)
    full = JSON.parse(File.read("#{folder}/metadata.json"))['name'] || File.basename(folder)
    full.split(%r{[-/]}, 2).last
  rescue Errno::ENOENT
    File.basename(folder).sub(/\A\w+-(\w+)-\d[\w.-]*\z/, '\1')
  rescue JSON::ParserError
    raise Error, "the metadata.json of the module in #{File.basename(folder)} is not JSON"
  end

  def unpack_hiera
    hiera = "#{@directory}/hiera"
    file = Dir["#{hiera}/*"].first or return
    return File.write("#{hiera}/hiera.yaml", format(HIERARCHY, File.basename(file))) if text?(file)

    extract(file, "#{@directory}/unpacked/hiera")
    found = Dir["#{@directory}/unpacked/hiera/{,*/}hiera.yaml"].first or
      raise Error, "#{File.basename(file)} has no hiera.yaml"
    FileUtils.rm_r(hiera)
    FileUtils.mv(File.dirname(found), hiera)
  end

  def text?(file)
    content = File.read(file, encoding: 'UTF-8')
    content.valid_encoding? && !content.include?("\0")
  end

  def extract(archive, to)
    FileUtils.mkdir_p(to)
    message = IO.popen(['tar', '-xof', archive, '-C', to, { err: %i[child out] }], &:read)
    raise Error, "#{File.basename(archive)} can't be unpacked: #{message.lines.first.to_s.chomp}" unless $?.success?
  end
end
