//! Outgoing e-mail: the SMTP transport of a node, and `scaidrived mail test`.

use std::path::Path;
use std::sync::Arc;

use api_mail::{Email, Security, SendError, SmtpClient, SmtpConfig};
use clap::Args;
use node_assembly::{
    DeliveryError, MailSecurity, MailSettings, MailTransport, Mailer, OutgoingMail, Settings,
};
use node_os::RealWorld;
use node_world::BoxFuture;
use serde_json::json;

use crate::input::read_text;
use crate::outcome::{Exit, Failure};
use crate::output::{print_json, print_line};
use crate::runtime::block_on;

pub(crate) const PASSWORD_VARIABLE: &str = "SCAIDRIVE_MAIL_PASSWORD";

#[derive(Debug, Args)]
pub(crate) struct TestArgs {
    /// The recipient of the test message
    address: String,
}

/// The transport for a node's SMTP server.
pub(crate) struct Smtp(Arc<SmtpClient>);

impl Smtp {
    /// Checks the settings and reads their files. Returns `None` if no server is set.
    pub(crate) fn open(settings: &MailSettings) -> Result<Option<Self>, Failure> {
        let Some(host) = settings.host.clone() else {
            if settings.from.is_some() || settings.username.is_some() {
                return Err(invalid("mail.host is required when other [mail] settings are set"));
            }
            return Ok(None);
        };
        let from = settings.from.clone();
        let config = SmtpConfig {
            host,
            port: settings.port,
            security: match settings.security {
                MailSecurity::StartTls => Security::StartTls,
                MailSecurity::Tls => Security::Tls,
                MailSecurity::None => Security::None,
            },
            login: login(settings)?,
            from: from.ok_or_else(|| invalid("mail.from is required when mail.host is set"))?,
            ca_pem: settings
                .ca_file
                .as_deref()
                .map(|path| read("mail.ca_file", path))
                .transpose()?,
        };
        let client = SmtpClient::new(config)
            .map_err(|error| Failure::because("invalid setting", &error).exit(Exit::Usage))?;
        Ok(Some(Self(Arc::new(client))))
    }

    pub(crate) fn into_mailer(self, public_url: &str) -> Mailer {
        Mailer { transport: Arc::new(self), public_url: public_url.to_owned() }
    }
}

impl MailTransport for Smtp {
    fn send(&self, mail: OutgoingMail) -> BoxFuture<Result<(), DeliveryError>> {
        let OutgoingMail { to, subject, body, id, date, unsubscribe_url } = mail;
        let (client, date_ms) = (Arc::clone(&self.0), date.millis().unsigned_abs());
        let email = Email { to, subject, body, id, date_ms, unsubscribe_url };
        Box::pin(async move {
            let sent = client.send(&email).await;
            sent.map_err(|SendError { reason, is_permanent }| DeliveryError {
                reason,
                is_permanent,
            })
        })
    }
}

fn invalid(reason: &str) -> Failure {
    Failure::new(Exit::Usage, format!("invalid setting: {reason}"))
}

fn read(key: &str, path: &Path) -> Result<String, Failure> {
    read_text(path).map_err(|why| invalid(&format!("cannot read {key} {}: {why}", path.display())))
}

/// The environment overrides the file, as it does for every setting.
fn login(settings: &MailSettings) -> Result<Option<(String, String)>, Failure> {
    let variable = std::env::var(PASSWORD_VARIABLE).ok().filter(|text| !text.is_empty());
    let password = match (variable, &settings.password_file) {
        (None, Some(path)) => {
            Some(read("mail.password_file", path)?.trim_end_matches('\n').to_owned())
        }
        (variable, _) => variable,
    };
    match (settings.username.clone(), password) {
        (Some(username), Some(password)) => Ok(Some((username, password))),
        (None, None) => Ok(None),
        (Some(_), None) => Err(invalid("mail.username is set, but there is no password")
            .hint(format!("set mail.password_file or the variable {PASSWORD_VARIABLE}"))),
        (None, Some(_)) => Err(invalid("a mail password is set, but mail.username is not")),
    }
}

/// Sends one message directly, without a running node and without retries.
pub(crate) fn test(settings: &Settings, args: &TestArgs, as_json: bool) -> Result<(), Failure> {
    let Some(Smtp(client)) = Smtp::open(&settings.mail)? else {
        return Err(Failure::new(Exit::Usage, "mail is not configured: mail.host is not set")
            .hint("pass the node's settings file with --config, or set SCAIDRIVE_MAIL_HOST"));
    };
    let runtime = node_os::runtime("scaidrived")
        .map_err(|error| Failure::because("cannot start the runtime", &error))?;
    let (world, server) = (RealWorld::client(runtime.handle()), client.server());
    let email = Email {
        to: args.address.trim().to_owned(),
        subject: "ScaiDrive test message".to_owned(),
        body: format!("ScaiDrive can send mail through {server}.\n"),
        id: world.random(),
        date_ms: world.wall().millis().unsigned_abs(),
        unsubscribe_url: None,
    };
    block_on(&runtime, client.send(&email)).map_err(|error| {
        let failure = Failure::because("cannot send the test message", &error);
        failure.hint(if error.is_permanent {
            "check the recipient's address"
        } else {
            "check the [mail] settings; mail.security is usually \"starttls\" on port 587 and \
             \"tls\" on port 465"
        })
    })?;
    if as_json {
        return print_json(&json!({ "to": email.to, "server": server }));
    }
    print_line(&format!("{server} accepted a test message for {}.", email.to))
}
