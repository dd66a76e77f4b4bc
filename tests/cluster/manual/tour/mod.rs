//! Follows the manual as a new reader does: the tutorial, and then the first example of each chapter, all on one peer.
//!
//! Each command must succeed and print what the page shows. No example may warn, or take anything from an object that an earlier one made.

mod lab;
mod objects;
mod output;

use std::path::Path;
use std::time::{Duration, Instant};

use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;
use serde_json::Value;

use super::assert_none;
use super::page::{INDEX, Page, Piece};
use crate::first_path::nodes;
use lab::Lab;

const TUTORIAL: &str = "docs/start/first-fleet.md";
/// Its first example builds an image, which takes too long here. `scripts/packaging/check-image` tries that image.
const CONTAINERS: &str = "docs/operate/containers.md";
/// Commands that only read. The reader repeats them until the first samples have arrived, or the incident has ended.
const READING_COMMANDS: [&str; 5] = [
    "rscaler query",
    "rscaler services",
    "rscaler incidents show",
    "rscaler scale explain",
    "rscaler doctor",
];
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(150);

type Block = (String, Piece);

fn only_reads(command: &str) -> bool {
    READING_COMMANDS.iter().any(|start| command.starts_with(start))
}

/// The chapters, in the order of the index.
fn chapters() -> Vec<Page> {
    let links = Page::read(INDEX).links;
    let chapters =
        links.iter().filter(|link| link.text.starts_with("guides/") || link.text.starts_with("operate/"));
    let paths = chapters.map(|link| format!("docs/{}", link.text));
    paths.filter(|path| path != CONTAINERS).map(|path| Page::read(&path)).collect()
}

/// The blocks of a chapter up to the first heading after its first block.
fn first_example(page: &Page) -> Vec<Block> {
    let first_block = page.text.find("\n```").unwrap_or_else(|| panic!("{} has no example", page.path));
    let length = page.text[first_block..].find("\n##").map_or(page.text.len(), |offset| first_block + offset);
    Page::parse(&page.path, &page.text[..length]).blocks
}

/// The name under which the next commands expect a document, if they read one from the reader's folder.
fn expected_file(later: &[Block]) -> Option<&str> {
    let (_, commands) = later.first().filter(|(language, _)| language == "sh")?;
    commands.text.split_whitespace().find(|word| word.ends_with(".yaml") && !word.contains('/'))
}

/// A person who follows the manual in the lab.
struct Reader {
    lab: Lab,
    last_command: String,
    /// What the commands have printed since the page last showed output.
    printed: String,
    mistakes: Vec<String>,
}

impl Reader {
    fn follow(&mut self, page: &Page, blocks: &[Block]) {
        println!("== {}", page.path);
        let name = Path::new(&page.path).file_stem().unwrap().to_str().unwrap().replace('-', "_");
        self.printed.clear();
        self.lab.run(&format!("hook before_{name}"));
        for (position, (language, block)) in blocks.iter().enumerate() {
            match language.as_str() {
                "sh" => {
                    block.text.replace("\\\n", " ").lines().for_each(|line| self.type_command(block, line))
                }
                "yaml" => self.use_documents(block, expected_file(&blocks[position + 1..])),
                _ => self.expect_output(block),
            }
        }
        self.lab.run(&format!("hook after_{name}"));
    }

    fn type_command(&mut self, block: &Piece, command: &str) {
        let printed =
            if only_reads(command) { self.lab.try_command(command) } else { self.lab.type_command(command) };
        let warnings = printed.lines().filter(|line| line.starts_with("warning:"));
        self.mistakes.extend(warnings.map(|line| format!("{}: {line}", block.place)));
        self.printed.push_str(&printed);
        self.last_command = command.to_string();
    }

    /// Saves the documents in `file`. Without a file, it applies them at once.
    fn use_documents(&mut self, block: &Piece, file: Option<&str>) {
        self.lab.save(file.unwrap_or("example.yaml"), &block.text);
        if file.is_none() {
            self.type_command(block, "rscaler apply -f example.yaml");
        }
    }

    /// Waits until the terminal or the phone has shown these lines.
    fn expect_output(&mut self, shown: &Piece) {
        let deadline = Instant::now() + OUTPUT_TIMEOUT;
        let earlier = std::mem::take(&mut self.printed);
        let mut repeated = String::new();
        loop {
            let printed = [earlier.as_str(), &repeated, &self.lab.run("messages phone")].join("\n");
            let missing = output::missing_lines(&shown.text, &printed);
            if missing.is_empty() || Instant::now() > deadline {
                // They are printed at once, because a later failure would hide them.
                missing.iter().for_each(|line| println!("NOT PRINTED: {line}"));
                self.mistakes
                    .extend(missing.iter().map(|line| format!("{}: not printed: {line}", shown.place)));
                return;
            }
            std::thread::sleep(Duration::from_secs(2));
            if only_reads(&self.last_command) {
                repeated = self.lab.try_command(&self.last_command);
            }
        }
    }

    fn objects(&mut self) -> Vec<Value> {
        serde_json::from_str(&self.lab.run("as_reader 'rscaler get all -o json --omit-launched 2>/dev/null'"))
            .unwrap()
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs root, sshd, services, clients, ntfy, java, venv, puppet, moto"]
async fn the_tutorial_and_the_first_example_of_each_chapter_work_in_order() {
    if !rustix::process::geteuid().is_root() {
        return println!("skipped: it takes root");
    }
    install_fabric_and_ansible().await;
    let mut reader = Reader {
        lab: Lab::start(),
        last_command: String::new(),
        printed: String::new(),
        mistakes: Vec::new(),
    };
    let tutorial = Page::read(TUTORIAL);
    reader.follow(&tutorial, &tutorial.blocks);
    for chapter in chapters() {
        let before = reader.objects();
        reader.follow(&chapter, &first_example(&chapter));
        let losses = objects::losses(&before, &reader.objects());
        reader.mistakes.extend(losses.iter().map(|loss| format!("{}: {loss}", chapter.path)));
    }
    assert_eq!(reader.lab.run("unused_hooks"), "", "chapters.sh names pages that the index lacks");
    assert_none(reader.mistakes);
}

/// The lab has no network, so a peer outside it fills the cache that they share.
async fn install_fabric_and_ansible() {
    let host = Host::start();
    let plane = Plane::start(1).await;
    plane.apply(&nodes(std::slice::from_ref(&host)));
    let folder = tempfile::tempdir().unwrap();
    let [fabfile, playbook] = ["fabfile.py", "site.yml"].map(|name| folder.path().join(name));
    std::fs::write(&fabfile, "from fabric.api import run\ndef nothing():\n    pass\n").unwrap();
    std::fs::write(&playbook, "- {hosts: all, gather_facts: false}\n").unwrap();
    plane.cli_ok(&["run", "--cluster", "web", "--fabfile", fabfile.to_str().unwrap(), "nothing"]);
    plane.cli_ok(&["run", "--cluster", "web", "--playbook", playbook.to_str().unwrap()]);
}
