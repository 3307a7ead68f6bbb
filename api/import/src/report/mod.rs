//! Writes the findings of a pass as `report.html`, which needs no other file, and as `report.csv`.

use std::io::{self, BufWriter, Write};
use std::path::Path;

use api_sync_engine::Failure;
use api_sync_engine::host::RenameMode;
use api_tables::{BYTE_ORDER_MARK, LineEnd, encode_rows};
use bytesize::ByteSize;
use node_base::Timestamp;
use serde::Serialize;

use crate::findings::{Finding, FindingKind};
use crate::{Pass, disk};

/// The page reads the JSON that replaces [`PLACE`], and inserts all of it as text.
const PAGE: &str = include_str!("page.html");
const PLACE: &str = "DATA";

pub(crate) fn write(pass: &Pass) -> Result<(), Failure> {
    let Some(folder) = &pass.options.report else { return Ok(()) };
    let cannot = |error: io::Error| Failure::file("writing the report into", folder, &error);
    let findings = || {
        let unreadable = |_| io::Error::other("cannot read the findings");
        pass.findings.read().map(|all| all.map(move |finding| finding.map_err(unreadable)))
    };
    let create = |name: &str| disk::create(&folder.join(name)).map(BufWriter::new);
    pass.engine.host.files().create_folders(folder, false).map_err(cannot)?;
    keep_earlier(pass, folder).map_err(cannot)?;
    write_csv(create("report.csv").map_err(cannot)?, findings()?).map_err(cannot)?;
    write_page(create("report.html").map_err(cannot)?, &head(pass), findings()?).map_err(cannot)
}

/// Moves the last report aside, because most conflicts and changes are reported by one pass only.
fn keep_earlier(pass: &Pass, folder: &Path) -> io::Result<()> {
    let (files, earlier, mut stamp) = (pass.engine.host.files(), folder.join("earlier"), None);
    for extension in ["csv", "html"] {
        let report = folder.join(format!("report.{extension}"));
        let written = match files.stat(&report) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            other => Timestamp::from_millis(other?.modified / 1_000_000),
        };
        let stamp = stamp.get_or_insert_with(|| written.to_string().replace(':', "."));
        files.create_folders(&earlier, false)?;
        files.rename(
            &report,
            &earlier.join(format!("{stamp}.{extension}")),
            RenameMode::Replace,
        )?;
    }
    Ok(())
}

fn heading(kind: FindingKind) -> &'static str {
    match kind {
        FindingKind::Failed => "Failed",
        FindingKind::Conflict => "Conflict",
        FindingKind::AccessGained => "Access gained",
        FindingKind::AccessLost => "Access lost",
        FindingKind::LeftBehind => "Left behind",
        FindingKind::Renamed => "Renamed",
        FindingKind::Changed => "Changed",
        FindingKind::Note => "Note",
    }
}

/// What the page shows above the findings.
#[derive(Default)]
struct Head {
    title: String,
    verdict: String,
    facts: Vec<(String, String)>,
}

fn head(pass: &Pass) -> Head {
    let (subject, verb) = match pass.options.dry_run {
        true => ("Dry run of the import", "Would carry"),
        false => ("Import", "Carried in this pass"),
    };
    let counts = pass.findings.counts().into_iter();
    let verdict = match counts.filter(|(kind, _)| kind.needs_attention()).map(|it| it.1).sum() {
        0_u64 => "No finding needs attention.".to_owned(),
        1 => "1 finding needs attention.".to_owned(),
        count => format!("{count} findings need attention."),
    };
    let total = |(name, count): (&str, u64)| match name {
        "bytes" => format!("content: {}", ByteSize(count)),
        _ => format!("{name}: {count}"),
    };
    let totals: Vec<String> = pass.counts().into_iter().filter(|it| it.1 > 0).map(total).collect();
    let totals = if totals.is_empty() { "nothing".to_owned() } else { totals.join(", ") };
    let facts = [
        ("Server", pass.options.server.clone()),
        ("Source read at", pass.header.created_at.0.to_string()),
        ("Report written at", pass.engine.world.wall().to_string()),
        (verb, totals),
        ("Findings of any earlier passes", "in the folder \"earlier\" beside this page".to_owned()),
    ];
    Head {
        title: format!("{subject} from {}", pass.header.name),
        verdict,
        facts: facts.map(|(name, value)| (name.to_owned(), value)).into(),
    }
}

/// Returns JSON that cannot end a script element or open a comment in it.
fn json(value: &impl Serialize) -> io::Result<String> {
    Ok(serde_json::to_string(value)?.replace('<', "\\u003c"))
}

fn write_page(
    mut output: impl Write,
    head: &Head,
    findings: impl Iterator<Item = io::Result<Finding>>,
) -> io::Result<()> {
    let (start, end) = PAGE.split_once(PLACE).expect("the page has a place for its data");
    let kinds = FindingKind::ALL.map(|kind| (heading(kind), kind.needs_attention()));
    let (title, verdict) = (json(&head.title)?, json(&head.verdict)?);
    let (facts, kinds) = (json(&head.facts)?, json(&kinds)?);
    write!(output, r#"{start}{{"title":{title},"verdict":{verdict},"facts":{facts},"#)?;
    write!(output, r#""kinds":{kinds},"rows":["#)?;
    for (at, finding) in findings.enumerate() {
        let Finding { kind, path, user, detail } = finding?;
        let kind = FindingKind::ALL.iter().position(|other| *other == kind);
        let row = json(&(kind, path, user.unwrap_or_default(), detail))?;
        writeln!(output, "{}{row}", if at == 0 { "" } else { "," })?;
    }
    write!(output, "]}}{end}")?;
    output.flush()
}

fn write_csv(
    mut output: impl Write,
    findings: impl Iterator<Item = io::Result<Finding>>,
) -> io::Result<()> {
    output.write_all(BYTE_ORDER_MARK.as_bytes())?;
    output.write_all(b"kind,path,user,detail\n")?;
    for finding in findings {
        let Finding { kind, path, user, detail } = finding?;
        let row = [kind.name(), &path, user.as_deref().unwrap_or_default(), &detail];
        output.write_all(&encode_rows([row], LineEnd::Lf))?;
    }
    output.flush()
}

#[cfg(test)]
mod tests {
    use super::{Finding, FindingKind, Head, PAGE, write_csv, write_page};

    const MARKUP: &str = "</script><!--<script>DATA";

    fn findings(texts: &[&str]) -> impl Iterator<Item = std::io::Result<Finding>> {
        texts.iter().map(|text| {
            let (path, user) = ((*text).to_owned(), Some((*text).to_owned()));
            Ok(Finding { kind: FindingKind::Renamed, detail: path.clone(), path, user })
        })
    }

    #[test]
    fn markup_in_names_stays_text_in_the_page() {
        let (mut page, head) = (Vec::new(), Head { title: MARKUP.to_owned(), ..Head::default() });
        write_page(&mut page, &head, findings(&[MARKUP, "b"])).unwrap();
        let page = String::from_utf8(page).unwrap();
        assert_eq!(page.matches('<').count(), PAGE.matches('<').count());
        let data = page.split_once("application/json\">").unwrap().1.split_once('<').unwrap().0;
        let data: serde_json::Value = serde_json::from_str(data).unwrap();
        assert_eq!(
            [&data["title"], &data["rows"][0][3], &data["rows"][1][1]],
            [MARKUP, MARKUP, "b"]
        );
    }

    #[test]
    fn no_cell_of_the_csv_is_a_formula() {
        let mut file = Vec::new();
        write_csv(&mut file, findings(&["=1+1", "a,b"])).unwrap();
        let rows = String::from_utf8(file).unwrap().replace(FindingKind::Renamed.name(), "K");
        let expected = "K,'=1+1,'=1+1,'=1+1\nK,\"a,b\",\"a,b\",\"a,b\"\n";
        assert_eq!(rows, format!("\u{feff}kind,path,user,detail\n{expected}"));
    }
}
