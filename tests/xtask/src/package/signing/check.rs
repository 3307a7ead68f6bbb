//! `cargo xtask signing`: signs the real installer and a Debian package, both with stand-ins for
//! the programs, and verifies every signature against a CA that it creates.

use std::fs;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;

use super::Signer;
use crate::failure::Failure;
use crate::package::staging::{Staging, create_folder, write};
use crate::package::{debian, desktop, notices};
use crate::project::{Project, output, run_quietly};

const TOOLS: [(&str, &str); 4] = [
    ("makensis", "nsis"),
    ("osslsigncode", "osslsigncode"),
    ("openssl", "openssl"),
    ("7zz", "7zip"),
];
const TIMESTAMP_CONFIG: &str = "[tsa]\ndefault_tsa = own\n[own]\nserial = serial\n\
    signer_cert = time.pem\nsigner_key = time.key\nsigner_digest = sha256\n\
    default_policy = 1.2.3.4\ndigests = sha256\ness_cert_id_alg = sha256\n";

pub(crate) fn check(project: &Project) -> Result<(), Failure> {
    for (tool, package) in TOOLS {
        let what = format!("{tool} (apt-get install {package})");
        Command::new(tool).arg("-h").output().map_err(Failure::io(what))?;
    }
    // The space checks the quoting.
    let folder = project.target.join("signing check");
    if folder.exists() {
        fs::remove_dir_all(&folder).map_err(Failure::file(&folder))?;
    }
    create_certificates(&folder)?;
    let (certificate, url) = (folder.join("code.p12"), serve_timestamps(&folder)?);
    let signer = Signer::new(&certificate, &folder.join("password"), Some(&url))?;
    let (sources, packages) = (project.root.clone(), folder.join("packages"));
    let staging = Staging {
        sources,
        folder: packages.join("staging"),
        packages,
        signer: Some(signer),
        sign_command: None,
    };
    let is_refused = Signer::new(&certificate, &folder.join("time.cnf"), None).is_err();
    let mut rows = vec![("a wrong password is refused".to_owned(), is_refused)];
    rows.extend(check_installer(&folder, &staging)?);
    staging.remove()?;
    rows.extend(check_debian(&folder, &staging)?);
    staging.remove()?;
    rows.extend(check_command(&folder, staging, &url)?);
    for (row, is_met) in &rows {
        println!("{:7} {row}", if *is_met { "ok" } else { "FAILED" });
    }
    let rows: Vec<String> = rows.into_iter().filter(|row| !row.1).map(|row| row.0).collect();
    if rows.is_empty() { Ok(()) } else { Err(Failure::Missed { rows }) }
}

/// A command line whose words have no spaces.
fn command(folder: &Path, line: &str) -> Command {
    let mut words = line.split_whitespace();
    let mut command = Command::new(words.next().unwrap_or_default());
    command.args(words).current_dir(folder);
    command
}

fn create_certificates(folder: &Path) -> Result<(), Failure> {
    write(&folder.join("password"), "two words & $more\n")?;
    write(&folder.join("time.cnf"), TIMESTAMP_CONFIG)?;
    let leaf = |issuer: &str, usage: &str| {
        format!(
            "-CA {issuer}.pem -CAkey {issuer}.key -addext basicConstraints=CA:FALSE \
             -addext extendedKeyUsage=critical,{usage}"
        )
    };
    for (name, options) in [
        ("root", String::new()),
        ("issuer", "-CA root.pem -CAkey root.key".to_owned()),
        ("code", leaf("issuer", "codeSigning")),
        ("time", leaf("root", "timeStamping")),
    ] {
        let line = format!(
            "openssl req -x509 -newkey rsa:2048 -noenc -days 2 -subj /CN={name} \
             -keyout {name}.key -out {name}.pem {options}"
        );
        run_quietly(&mut command(folder, &line))?;
    }
    let export = "openssl pkcs12 -export -in code.pem -inkey code.key -certfile issuer.pem \
                  -passout file:password -out code.p12";
    run_quietly(&mut command(folder, export))
}

/// Starts a timestamp server, and returns its URL.
fn serve_timestamps(folder: &Path) -> Result<String, Failure> {
    let listener = TcpListener::bind("127.0.0.1:0").map_err(Failure::io("listening"))?;
    let (address, folder) =
        (listener.local_addr().map_err(Failure::io("listening"))?, folder.to_owned());
    std::thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            if let Err(error) = respond(&folder, &stream) {
                eprintln!("the timestamp server failed: {error}");
            }
        }
    });
    Ok(format!("http://{address}/"))
}

fn respond(folder: &Path, mut stream: &TcpStream) -> io::Result<()> {
    let (mut reader, mut length) = (BufReader::new(stream), 0);
    for line in reader.by_ref().lines().map_while(Result::ok).take_while(|it| !it.is_empty()) {
        let value = line.to_lowercase().strip_prefix("content-length: ").map(str::parse);
        length = value.and_then(Result::ok).unwrap_or(length);
    }
    io::copy(&mut reader.take(length), &mut fs::File::create(folder.join("query"))?)?;
    let reply = command(folder, "openssl ts -reply -config time.cnf -queryfile query").output()?;
    let head = format!(
        "HTTP/1.0 200 OK\r\nContent-Type: application/timestamp-reply\r\n\
         Content-Length: {}\r\n\r\n",
        reply.stdout.len()
    );
    stream.write_all(&[head.into_bytes(), reply.stdout].concat())
}

fn corrupt(path: &Path) -> Result<(), Failure> {
    let mut bytes = fs::read(path).map_err(Failure::file(path))?;
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(path, bytes).map_err(Failure::file(path))
}

fn check_installer(folder: &Path, staging: &Staging) -> Result<Vec<(String, bool)>, Failure> {
    for name in ["LICENSE.txt", notices::FILE] {
        write(&staging.folder.join(name), name)?;
    }
    for name in ["scaidrive.exe", "scaidrive-desktop.exe"] {
        let script = format!("Target amd64-unicode\nOutFile {name}\nSection\nSectionEnd\n");
        write(&staging.folder.join("program.nsi"), &script)?;
        run_quietly(&mut command(&staging.folder, "makensis program.nsi"))?;
    }
    let installer = desktop::make_installer(staging)?;
    let unpacked = folder.join("unpacked");
    create_folder(&unpacked)?;
    run_quietly(command(&unpacked, "7zz e -y").arg(&installer))?;
    let is_signed = |path: &Path| {
        let verify = "osslsigncode verify -CAfile root.pem -TSA-CAfile root.pem -in";
        let report = output(command(folder, verify).arg(path));
        report.is_ok_and(|text| text.contains("Timestamp Server Signature verification: ok"))
    };
    let mut rows = vec![("the installer is signed and timestamped".into(), is_signed(&installer))];
    for name in ["scaidrive.new", "scaidrive-desktop.new", "uninstall.exe"] {
        rows.push((format!("so is its {name}"), is_signed(&unpacked.join(name))));
    }
    corrupt(&installer)?;
    rows.push(("a changed installer is rejected".into(), !is_signed(&installer)));
    Ok(rows)
}

/// Signs the installer as `--sign-command` does.
fn check_command(
    folder: &Path,
    staging: Staging,
    url: &str,
) -> Result<Vec<(String, bool)>, Failure> {
    let program = folder.join("sign");
    let staging = Staging { signer: None, sign_command: Some(program.clone()), ..staging };
    write(&program, "#!/bin/sh\n")?;
    run_quietly(&mut command(folder, "chmod +x sign"))?;
    let is_refused = staging.sign_program(&folder.join("time.cnf")).is_err();
    let script = format!(
        r#"#!/bin/sh -e
keys=$(dirname "$0")
osslsigncode sign -pkcs12 "$keys/code.p12" -readpass "$keys/password" -ts {url} \
  -in "$1" -out "$1.signed"
mv "$1.signed" "$1"
"#
    );
    fs::write(&program, script).map_err(Failure::file(&program))?;
    let mut rows = check_installer(folder, &staging)?;
    rows.push(("one that signs nothing is refused".to_owned(), is_refused));
    Ok(rows.into_iter().map(|(row, is_met)| (format!("with a command, {row}"), is_met)).collect())
}

fn check_debian(folder: &Path, staging: &Staging) -> Result<Vec<(String, bool)>, Failure> {
    debian::pack(staging, "scaidrive-desktop", &staging.folder, "deploy/desktop", &[])?;
    let entries = fs::read_dir(&staging.packages).map_err(Failure::file(&staging.packages))?;
    let mut paths = entries.map_while(Result::ok).map(|entry| entry.path());
    let package = paths.find(|path| path.extension() == Some("deb".as_ref())).unwrap_or_default();
    let is_signed = || {
        let line = "openssl cms -verify -binary -inform DER -purpose any -CAfile root.pem -content";
        let signature = package.with_added_extension("p7s");
        run_quietly(command(folder, line).arg(&package).arg("-in").arg(signature)).is_ok()
    };
    let mut rows = vec![("the Debian package is signed".to_owned(), is_signed())];
    corrupt(&package)?;
    rows.push(("a changed package is rejected".to_owned(), !is_signed()));
    Ok(rows)
}
