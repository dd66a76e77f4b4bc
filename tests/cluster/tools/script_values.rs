//! Values that are empty or given twice, with the real command line, parser process and hosts.

use serde_json::json;

use crate::tools::fabric_alone::text;
use crate::tools::rollouts::Logged;
use rscaler_test_support::plane::Plane;

const SAY: &str = "sh $RSCALER_DIR/say";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn scripts_run_with_an_empty_value_unless_they_need_it() {
    let fleet = Logged::start().await;
    for (script, logged, expected) in [
        (format!("{SAY} $(($keep + 1)):"), "", "`keep` is empty"),
        (format!("{SAY} $((keep + 1)):"), "", "`keep` is empty"),
        (format!("{SAY} $((count + 1)):"), "", "give a value for the parameter `count`"),
        (format!(r#"[ -n "$keep" ] && echo a | grep "$keep"; {SAY} ran:"#), "ran:0", "step 2 of 2"),
        // Another script may run a quoted text, but `echo` does not.
        (format!("{SAY} '$count:'"), "", "give a value for the parameter `count`"),
        ("echo '$count' >$RSCALER_DIR/quoted".to_string(), "", "step 2 of 2"),
    ] {
        let steps = json!([{"script": "true", "result": "keep"}, {"script": script}]);
        let job = json!({"kind": "job", "name": "prune", "cluster": "web", "parameters": [{"name": "count"}], "steps": steps});
        fleet.plane.apply(&job.to_string());
        let output = text(&fleet.plane.cli(&["jobs", "run", "prune", "--host", "web00", "--with", "count="]));
        assert_eq!(fleet.take(), logged, "{script}: {output}");
        assert!(output.contains(expected), "{script}: {output}");
    }
    assert_eq!(fleet.hosts[0].read("quoted").unwrap().trim_end(), "$count");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_script_that_defeats_the_parser_is_still_judged() {
    let plane = Plane::start(1).await;
    plane.apply("{kind: cluster, name: web}");
    for (defect, rest) in [
        ("backtracking", "( ".repeat(64)),
        ("stack overflow", "$(".repeat(30_000)),
        ("endless allocation", "cat <<'' ".to_string()),
        ("panic", "true 99999999999>file".to_string()),
    ] {
        let steps = json!([{"script": format!("ls $dir\n{rest}")}]);
        let job = json!({"kind": "job", "name": "odd", "cluster": "web", "parameters": [{"name": "dir"}], "steps": steps});
        plane.apply(&job.to_string());
        let output = text(&plane.cli(&["jobs", "run", "odd", "--dry-run"]));
        assert!(output.contains("give a value for the parameter `dir`"), "{defect}: {output}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_repeated_key_gets_a_warning_without_its_values() {
    let plane = Plane::start(1).await;
    plane.apply(
        "{kind: cluster, name: web}\n---\n\
         {kind: job, name: restart, cluster: web, parameters: [{name: unit}], steps: [{script: 'echo $unit'}]}",
    );
    for line in [
        "jobs run restart --dry-run --with unit=dropped --with unit=kept",
        "label cluster web zone=dropped zone=kept -o json",
        "patch cluster web description=dropped description=kept -o json",
        "settings set external_labels.site=dropped external_labels.site=kept -o json",
        "api clusters/web -X PATCH -F description=kept -f description=dropped",
    ] {
        let output = text(&plane.cli(&Vec::from_iter(line.split(' '))));
        assert!(output.contains("is given more than once"), "{line}: {output}");
        assert!(output.contains("kept") && !output.contains("dropped"), "{line}: {output}");
    }
}
