//! The `rscaler` commands in examples. The program's own parser reads them; none is run.

use clap::error::ErrorKind;
use rscaler::for_tests::cli::{command, parse};

use super::assert_none;
use super::page::Page;

/// The calls of rscaler in a line of shell, each as its words.
fn calls(line: &str) -> Result<Vec<Vec<String>>, String> {
    if !line.contains("rscaler ") {
        return Ok(Vec::new());
    }
    // A command in parentheses, as in `$(...)`, is a command of its own.
    let words = shlex::split(&line.replace(['(', ')'], " ; ")).ok_or("a quote is not closed")?;
    let commands = words.split(|word| ["|", "||", "&&", "&", ";"].contains(&word.as_str()));
    let calls = commands.filter_map(|mut words| {
        loop {
            words = match words {
                [sudo, option, _user, rest @ ..] if sudo == "sudo" && option == "-u" => rest,
                [first, rest @ ..] if first == "sudo" || first.contains('=') => rest,
                _ => break,
            };
        }
        let is_redirection = |word: &str| word.starts_with(['<', '>']) || word.starts_with("2>");
        let call: Vec<String> = words.iter().take_while(|word| !is_redirection(word)).cloned().collect();
        (call.first()? == "rscaler").then_some(call)
    });
    Ok(calls.collect())
}

/// Why the commands of a page would be refused.
fn refused(page: &Page) -> Vec<String> {
    let mut parser = command();
    let mut mistakes = Vec::new();
    let mut check = |place: &str, line: &str, is_mistake: fn(ErrorKind) -> bool| match calls(line) {
        Err(why) => mistakes.push(format!("{place}: `{line}`: {why}")),
        Ok(calls) => {
            // `parse` knows all spellings, but builds the tree of commands for each call.
            let unusual = calls.iter().filter(|call| parser.try_get_matches_from_mut(*call).is_err());
            let errors = unusual.filter_map(|call| parse(call).err());
            for error in errors.filter(|error| error.use_stderr() && is_mistake(error.kind())) {
                mistakes.push(format!("{place}: `{line}`: {}", error.to_string().lines().next().unwrap()));
            }
        }
    };
    for block in page.blocks_in("sh") {
        block.text.replace("\\\n", " ").lines().for_each(|line| check(&block.place, line, |_| true));
    }
    // Running text leaves out arguments, or has words such as NAME in their place.
    for span in &page.spans {
        check(&span.place, &span.text, |kind| {
            matches!(kind, ErrorKind::UnknownArgument | ErrorKind::InvalidSubcommand)
        });
    }
    mistakes
}

#[test]
fn every_command_is_one_that_the_program_takes() {
    assert_none(Page::written().iter().flat_map(refused));
}

#[test]
fn wrong_commands_are_found() {
    let count = |text: &str| refused(&Page::parse("new.md", text)).len();
    for wrong in [
        "rscaler statsu",
        "sudo rscaler status --gone",
        "sudo -u rscaler rscaler recover",
        "cat fleet.yaml | rscaler apply",
        "TOKEN=$(rscaler peers tokn)",
        "rscaler run --cluster web \\\n  --batch many -- true",
    ] {
        assert_eq!(count(&format!("```sh\n{wrong}\n```")), 1, "{wrong}");
    }
    assert_eq!(
        count("```sh\nrscaler get nodes > nodes.txt  # it's --fine\njournalctl -u rscaler -f\n```"),
        0
    );
    assert_eq!(count("`rscaler run`, `rscaler get KIND`, `rscaler --version`"), 0);
    assert_eq!(count("`rscaler run --gone`, `rscaler peers gone`"), 2);
}
