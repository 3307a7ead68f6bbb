//! Lists and restores the versions of a file.

use api_types::v1::Item;

use crate::cli::commands::Cli;
use crate::cli::output;
use crate::cli::principal::Names;
use crate::cli::table::Table;
use crate::failure::Failure;
use crate::place::Place;

pub(crate) async fn versions(cli: &Cli, text: &str) -> Result<(), Failure> {
    let client = cli.client()?;
    let file = Place::read(&client, text).await?.find_file(&client).await?;
    let versions = client.versions(&file.id).await?;
    if cli.output.is_terminal() && !cli.output.json {
        let authors = versions.iter().map(|version| version.created_by.as_str()).collect();
        let names = Names::load(&client, &file.share_id, authors).await;
        let mut table = Table::new(&["VERSION", "SIZE", "CREATED", "AUTHOR"]).right(&[0, 1]);
        for version in &versions {
            let (number, size) = (version.version_number.to_string(), output::size(version.size));
            let created = cli.output.time(version.created_at);
            let visitor = version.sender.as_ref().map(super::links::describe_sender);
            let author = visitor.as_deref().unwrap_or_else(|| names.of(&version.created_by));
            table.row(&[&number, &size, &created, author]);
        }
        return cli.output.table(&table, "No versions.");
    }
    for version in &versions {
        if cli.output.json {
            cli.output.document(version)?;
        } else {
            let size = output::size(version.size);
            let (number, time) = (version.version_number, version.created_at.0);
            cli.output.line(&format!("{number:>6}  {size:>10}  {time}  {}", version.created_by))?;
        }
    }
    Ok(())
}

pub(crate) async fn restore_version(
    cli: &Cli,
    places: &[String],
    version: u32,
) -> Result<(), Failure> {
    let [text] = places else { return Err(Failure::usage("--version takes one file")) };
    let client = cli.client()?;
    let place = Place::read(&client, text).await?;
    let file = client.restore_version(&place.find_file(&client).await?.id, version).await?;
    let path = place.written_path(&file.path).unwrap_or_else(|| file.path.clone());
    cli.output.show(&Item::File(file), || vec![format!("restored {path}")])
}
