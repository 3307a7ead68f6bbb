//! Shows and changes the name, logo and colour of a tenant, or of a partner (a reseller).

use std::io::Read;
use std::path::{Path, PathBuf};

use api_types::Patch;
use api_types::v1::brand::{Brand, LOGO_FILE_BYTES_MAX, PatchBrand};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use hyper::Method;

use crate::failure::{Exit, Failure};
use crate::input::path_parser;
use crate::output::{print_json, print_rows};
use crate::socket::AdminClient;

/// Whose brand a command shows.
#[derive(Clone, Copy)]
pub(crate) enum BrandLevel {
    Tenant,
    Partner,
}

#[derive(Debug, Args)]
pub(crate) struct BrandArgs {
    /// The tenant or partner, by name or id [default: the cluster's first]
    owner: Option<String>,
    /// The name that users see
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// A PNG, JPEG, GIF or WebP file of at most 2 MiB
    #[arg(long, value_name = "FILE", value_parser = path_parser())]
    logo: Option<PathBuf>,
    /// The colour of buttons and links, such as 0b6e4f
    #[arg(long, alias = "colour", value_name = "HEX")]
    color: Option<String>,
    /// Remove a part; can be repeated
    #[arg(long, value_name = "PART", value_parser = ["name", "logo", "color"])]
    remove: Vec<String>,
    #[command(flatten)]
    admin: AdminClient,
}

impl BrandArgs {
    fn change(&self, part: &str, value: Option<String>) -> Result<Patch<String>, Failure> {
        match (value, self.remove.iter().any(|removed| removed == part)) {
            (Some(_), true) => {
                Err(Failure::new(Exit::Usage, format!("use either --{part} or --remove {part}")))
            }
            (Some(value), false) => Ok(Patch::Set(value)),
            (None, true) => Ok(Patch::Clear),
            (None, false) => Ok(Patch::Absent),
        }
    }
}

pub(crate) fn run(level: BrandLevel, args: &BrandArgs) -> Result<(), Failure> {
    let mut patch = PatchBrand::default();
    patch.name = args.change("name", args.name.clone())?;
    patch.color = args.change("color", args.color.clone())?;
    patch.logo = args.change("logo", args.logo.as_deref().map(read_logo).transpose()?)?;
    let (admin, owner) = (&args.admin, args.owner.as_deref());
    let path = match level {
        BrandLevel::Tenant => format!("/admin/tenants/{}/brand", admin.find_tenant(owner)?),
        BrandLevel::Partner => format!("/admin/partners/{}/brand", admin.find_partner(owner)?),
    };
    let brand: Brand = admin.send(Method::PATCH, &path, &patch)?;
    if args.admin.json {
        return print_json(&brand);
    }
    let cells = [brand.name, brand.logo.map(|_| "set".to_owned()), brand.color];
    let cells = cells.map(|cell| cell.unwrap_or_else(|| "not set".to_owned()));
    print_rows(&["NAME", "LOGO", "COLOR"], &[cells.to_vec()])
}

/// Reads one byte beyond the limit, so that the node refuses a larger file.
#[allow(clippy::disallowed_methods, reason = "the file is the operator's, not a node's")]
fn read_logo(path: &Path) -> Result<String, Failure> {
    let mut bytes = Vec::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(LOGO_FILE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes))
        .map_err(|error| Failure::because(&format!("cannot read {}", path.display()), &error))?;
    Ok(STANDARD.encode(bytes))
}
