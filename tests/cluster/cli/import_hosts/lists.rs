use serde_json::json;

use super::Home;

const CSV: &str = "name,ip,port,user,cluster,site,description
web01,10.0.0.1,2222,ops,web,Köln,\"costs 5 €, says \"\"hi\"\"\"
db01,10.0.0.2,,ops,db,007,
";

#[test]
fn a_list_has_an_address_on_each_line() {
    let home = Home::new();
    home.write(
        "list",
        "# name, port\nWeb01.example.org  # a comment\n\nserver\nroot@10.0.0.2:2222\nssh://[fd00::1]:2200/\napp[09:10]\n\
         10.0.0.3\tdb01 db\n127.0.0.1 localhost\nserver\n10.0.0.256\nroot:hunter2@web02\nweb03:99999\ntwo words\n\
         10.0.0.1-20\n0.0.0.0 ads.example.org\n",
    );
    let imported = home.import("hosts list --user ops");
    let routes: Vec<String> =
        imported.names("node").iter().map(|name| format!("{name} {}", imported.route(name))).collect();
    assert_eq!(
        routes,
        [
            "web01.example.org ops@Web01.example.org:22",
            "server ops@server:22",
            "10.0.0.2 root@10.0.0.2:2222",
            "fd00--1 ops@fd00::1:2200",
            "app09 ops@app09:22",
            "app10 ops@app10:22",
            "db01 ops@10.0.0.3:22",
        ]
    );
    imported.assert_printed(&[
        "node fd00::1 is now named fd00--1",
        "list:9: this name stands for the local machine",
        "list:10: server is listed already, at list:4",
        "10.0.0.256: hostname: a host name or an IP address is needed",
        "list:12: the address contains a password",
        "list:13: the port is not a number",
        "list:14: a line has one address",
        "list:15: write a range of addresses like",
        "list:16: the address 0.0.0.0 only blocks a name",
    ]);
    imported.assert_hides("hunter2");
}

#[test]
fn a_table_is_the_same_however_a_spreadsheet_saves_it() {
    let home = Home::new();
    let clean = home.write("hosts.csv", CSV).import("hosts hosts.csv");
    assert_eq!(
        *clean.get("node", "web01"),
        json!({"kind": "node", "name": "web01", "cluster": "web", "hostname": "10.0.0.1", "port": 2222, "ssh_profile": "ops",
               "labels": {"site": "Köln"}, "description": "costs 5 €, says \"hi\""})
    );
    assert_eq!(clean.get("node", "db01")["labels"], json!({"site": "007"}));

    let with = |separator: &str| CSV.replace(',', separator).replace(&format!("€{separator}"), "€,");
    let utf16 =
        |text: String, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
    let rows = CSV.split_once('\n').unwrap().1;
    let forms: [(&str, Vec<u8>); 12] = [
        ("byte order mark", format!("\u{feff}{CSV}").into()),
        (
            "UTF-16 with tabs",
            utf16(format!("\u{feff}{}", with("\t").replace('\n', "\r\n")), u16::to_le_bytes),
        ),
        ("semicolons", with(";").into()),
        ("sep=", format!("sep=^\r\n{}", with("^")).into()),
        ("CR", CSV.replace('\n', "\r").into()),
        (
            "other titles",
            format!("Server Name, IP-Address ,SSH Port,\"USER\",Group,Site,Notes\n{rows}").into(),
        ),
        ("a title above", format!("Server\nExported on,Monday,\n,,\n{CSV}").into()),
        ("empty rows and columns", CSV.replace('\n', ",,\n,,,\n\n").into()),
        ("an empty first column", CSV.lines().flat_map(|line| [",", line, "\n"]).collect::<String>().into()),
        ("decimals", CSV.replace("2222", "2222.0").into()),
        ("no value", CSV.replace(",,", ",N/A,").into()),
        ("two exports joined", CSV.replace("\ndb01", "\n\u{feff}Name,IP\ndb01").into()),
    ];
    for (form, content) in forms {
        assert_eq!(
            home.write("hosts.csv", content).import("hosts hosts.csv").documents,
            clean.documents,
            "{form}"
        );
    }
    let windows_1252 = CSV.chars().map(|c| if c == '€' { 0x80 } else { c as u8 }).collect();
    for content in [windows_1252, utf16(CSV.to_string(), u16::to_be_bytes)] {
        let printed = home.write("hosts.csv", content).refusal("hosts hosts.csv");
        assert!(
            printed.contains("hosts.csv: line ") && printed.contains("save the file as UTF-8"),
            "{printed}"
        );
    }
    home.write("hosts.csv", rows);
    assert!(
        home.refusal("hosts hosts.csv").contains("hosts.csv:1 has several columns, but there is no header")
    );
    assert_eq!(
        home.import("hosts hosts.csv --columns name,ip,port,user,cluster,site,notes").documents,
        clean.documents
    );
}

#[test]
fn an_address_is_never_guessed_in_silence() {
    let home = Home::new();
    home.write(
        "hosts.csv",
        "Name,Primary IP,Address,Notes\na,10.0.0.1/24,,\"two \"\"long\"\"\nlines\"\nb,fd00::1/64\nc,10.0.0.0/24\nd,DHCP\ne,,Berlin\n",
    );
    let imported = home.import("hosts hosts.csv --user ops");
    assert_eq!(imported.names("node"), ["a", "b", "e"]);
    assert_eq!([imported.route("a"), imported.route("b")], ["ops@10.0.0.1:22", "ops@fd00::1:22"]);
    imported.assert_printed(&[
        "c: hostname: a host name or an IP address is needed",
        "hosts.csv:6: it has no address",
        "e: it has no `Primary IP`, so its address comes from `Address`",
    ]);

    let imported = home.write("hosts.csv", "Name,LAN\na,10.0.0.1\n").import("hosts hosts.csv");
    imported.assert_printed(&["column `LAN`: it has IP addresses, but becomes a label"]);
}

#[test]
fn a_wrong_row_is_left_out_alone_and_passwords_stay_hidden() {
    let home = Home::new();
    home.write(
        "hosts.csv",
        "host,user,password,jump,tags,iLO Password,notes\r\n\
         gate,ops,hunter2a,,\"role=gate, old\",hunter2b,root password: hunter2c\r\n\
         \r\n\
         web01,ops,hunter2a,gate\r\n\
         web02,ops,hunter2,with,a,comma,too,many\r\n\
         ,ops\r\n\
         web03,ops,hunter2d,unknown\r\n",
    );
    let imported = home.import("hosts hosts.csv");
    assert_eq!(imported.names("node"), ["gate", "web01"]);
    assert_eq!(imported.route("web01"), "ops@web01:22 via ops@gate:22");
    assert_eq!(imported.get("node", "gate")["labels"], json!({"role": "gate", "old": "true"}));
    assert_eq!(imported.source("web01", "password"), "# asks for `password` of hosts.csv:2");
    imported.assert_hides("hunter2");
    imported.assert_printed(&[
        "hosts.csv:5: it has more cells than the header",
        "hosts.csv:6: it has no address",
        "web03: its jump host unknown has no user",
        "label ilo-password: it may be a secret",
        "the description of gate: it may contain a secret",
    ]);

    for (table, why) in [
        ("host,notes\na,\"open\nb,x\n", "hosts.csv:2: a quote is not closed"),
        ("host,notes\na,\"rack 1\nb,\"rack 2\nc,x\n", "hosts.csv:2: a quote is not closed"),
        ("host,port,Port\na,1,2\n", "two columns are named `Port`"),
    ] {
        let printed = home.write("hosts.csv", table).refusal("hosts hosts.csv");
        assert!(printed.contains(why), "{printed}");
    }
}
