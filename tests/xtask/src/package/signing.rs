//! Signs packages with a supplied certificate. The tools read the password from its file, and the
//! private key is never written anywhere.

mod check;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

pub(crate) use self::check::check;
use super::staging::{Staging, write};
use crate::failure::Failure;
use crate::project::{output, run_quietly};

const SCRIPT: &str = "deploy/desktop/sign-windows.sh";

#[derive(Clone)]
pub(super) struct Signer {
    /// PKCS #12, with the key and the chain.
    certificate: PathBuf,
    password_file: PathBuf,
    /// An RFC 3161 server, for Authenticode.
    timestamp_url: Option<String>,
}

impl Signer {
    /// Tries the password at once, because the build before the signing takes long.
    pub(super) fn new(
        certificate: &Path,
        password_file: &Path,
        timestamp_url: Option<&str>,
    ) -> Result<Self, Failure> {
        // makensis changes the working folder.
        let absolute = |path: &Path| path.canonicalize().map_err(Failure::file(path));
        let signer = Self {
            certificate: absolute(certificate)?,
            password_file: absolute(password_file)?,
            timestamp_url: timestamp_url.map(str::to_owned),
        };
        signer.certificates("-clcerts").map(|_| signer)
    }

    fn openssl(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("openssl");
        let password = format!("file:{}", self.password_file.display());
        command.args(arguments).args(["-passin", &password]);
        command
    }

    /// Returns the signer's certificate (`-clcerts`) or its chain (`-cacerts`) in PEM.
    fn certificates(&self, which: &str) -> Result<String, Failure> {
        output(self.openssl(&["pkcs12", "-nokeys", which]).arg("-in").arg(&self.certificate))
    }

    fn configure<'a>(&self, command: &'a mut Command) -> &'a mut Command {
        command
            .env("SIGN_CERTIFICATE", &self.certificate)
            .env("SIGN_PASSWORD_FILE", &self.password_file)
            .env("SIGN_TIMESTAMP_URL", self.timestamp_url.as_deref().unwrap_or_default())
    }
}

/// Without a signer, these leave the files unsigned.
impl Staging {
    /// Sets the script's variables. Returns whether it has anything to sign with.
    fn configure_script(&self, command: &mut Command) -> bool {
        command.env("SIGN_COMMAND", self.sign_command.clone().unwrap_or_default());
        if let Some(signer) = &self.signer {
            signer.configure(command);
        }
        self.signer.is_some() || self.sign_command.is_some()
    }

    pub(super) fn sign_program(&self, path: &Path) -> Result<(), Failure> {
        let mut script = Command::new("sh");
        script.arg(self.sources.join(SCRIPT)).arg(path);
        if self.configure_script(&mut script) { run_quietly(&mut script) } else { Ok(()) }
    }

    /// Makes makensis sign the uninstaller before it embeds it. Call it before naming the script.
    pub(super) fn sign_uninstaller(&self, makensis: &mut Command) {
        if self.configure_script(makensis) {
            makensis.env("SIGN_SCRIPT", self.sources.join(SCRIPT));
            makensis.arg(r#"-X!uninstfinalize 'sh "$SIGN_SCRIPT" "%1"' = 0"#);
        }
    }

    /// Writes a CMS signature beside a package, as `NAME.p7s`.
    pub(super) fn sign_detached(&self, package: &Path) -> Result<(), Failure> {
        let signature = package.with_added_extension("p7s");
        if signature.exists() {
            fs::remove_file(&signature).map_err(Failure::file(&signature))?;
        }
        let Some(signer) = &self.signer else { return Ok(()) };
        let mut sign = signer.openssl(&["cms", "-sign", "-binary", "-outform", "DER"]);
        // Not in the staging folder, whose content may go into another package.
        let folder = self.packages.join("certificates");
        for (flag, which) in [("-signer", "-clcerts"), ("-certfile", "-cacerts")] {
            let (pem, path) = (signer.certificates(which)?, folder.join(format!("of{flag}.pem")));
            if !pem.is_empty() {
                write(&path, &pem)?;
                sign.arg(flag).arg(path);
            }
        }
        sign.arg("-inkey").arg(&signer.certificate).arg("-in").arg(package);
        run_quietly(sign.arg("-out").arg(&signature))?;
        println!("{}", signature.display());
        fs::remove_dir_all(&folder).map_err(Failure::file(&folder))
    }
}
