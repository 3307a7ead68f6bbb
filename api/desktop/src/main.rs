//! The desktop client: one process for all synced folders, a tray icon and a local page.
//!
//! `api-sync` syncs each folder. This package decides which folders run, and shows their state.
#![windows_subsystem = "windows"]

mod access;
mod activity;
mod app;
mod defaults;
mod documents;
mod file_manager;
mod handle;
mod http;
mod instance;
mod language;
mod log;
mod memory;
mod model;
mod notices;
mod opener;
mod paths;
mod problem;
mod settings;
mod show;
mod snapshot;
mod state;
mod tray;
mod update;

use std::io::{IsTerminal, Write};
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;

use api_language::message;
use api_sync::control::{AppFiles, Instance};
use clap::Parser;
use node_base::Duration;
use node_os::RealWorld;
use node_world::World;
use tokio::runtime::Runtime;

use crate::app::App;
use crate::file_manager::MenuAction;
use crate::handle::Handle;
use crate::instance::Role;
use crate::model::{Problem, ProblemCode};

/// Neither the start nor the exit waits longer for a disk that hangs.
const DISK_TIMEOUT: Duration = Duration::from_secs(20);

/// Sync your ScaiDrive folders in the background, and open the page that manages them
#[derive(Parser)]
#[command(name = "scaidrive-desktop", version)]
struct Arguments {
    /// Do not open the page
    #[arg(long)]
    background: bool,
    /// Show no tray icon and no notifications
    #[arg(long)]
    no_tray: bool,
    /// Stop the running app, and wait until it has exited
    #[arg(long)]
    quit: bool,
    /// Perform an action of the file manager's menu on PATH. The app must be running
    #[arg(long, value_enum, requires = "path", conflicts_with_all = ["quit", "background"])]
    action: Option<MenuAction>,
    /// A file or folder in a synced folder
    #[arg(requires = "action")]
    path: Option<PathBuf>,
}

fn main() -> ExitCode {
    memory::configure();
    // One small object in use would keep a huge page resident.
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::disable_transparent_huge_pages(true);
    if let Some(code) = api_sync::autostart::run_hidden() {
        return code;
    }
    tray::attach_console();
    let arguments = Arguments::parse();
    let result = node_os::runtime("scaidrive").map_err(cannot_start).and_then(|runtime| {
        let result = run(&runtime, &arguments);
        runtime.shutdown_background();
        result
    });
    let Err(problem) = result else { return ExitCode::SUCCESS };
    print(&format!("error: {}", problem.message));
    if !arguments.no_tray && !arguments.quit {
        let language = language::of_system().unwrap_or_default();
        // The running app has translated its errors already.
        let message = match arguments.action {
            Some(_) => language.translate(&problem.message),
            None => problem.translated(language).message.to_string(),
        };
        tray::show_error(&message);
    }
    ExitCode::FAILURE
}

fn run(runtime: &Runtime, arguments: &Arguments) -> Result<(), Problem> {
    let (world, files) = (RealWorld::client(runtime.handle()), AppFiles::locate()?);
    if let Some((action, path)) = arguments.action.zip(arguments.path.as_deref()) {
        return file_manager::perform(&world, action, path);
    }
    match runtime.block_on(instance::claim_or_connect(&world, &files))? {
        Role::First(_) if arguments.quit => print("ScaiDrive is not running."),
        Role::First(instance) => {
            let app = runtime.block_on(start(world, files, &instance))?;
            run_until_quit(runtime, &app, arguments);
        }
        Role::Second(first) if arguments.quit => {
            runtime.block_on(instance::quit(&world, &files, first))?;
            print("ScaiDrive has stopped.");
        }
        Role::Second(_) if arguments.background => print("ScaiDrive is already running."),
        Role::Second(mut first) => {
            print("ScaiDrive is already running. Opening its page.");
            open_page(&files, first.call("POST /api/ticket")?["url"].as_str().unwrap_or_default())?;
        }
    }
    Ok(())
}

async fn start(world: World, files: AppFiles, instance: &Instance) -> Result<Arc<App>, Problem> {
    log::start(files.path("desktop.log"));
    let stop_signal = instance::stop_signal().map_err(cannot_start)?;
    let listener = node_os::listen((Ipv4Addr::LOCALHOST, 0).into()).map_err(cannot_start)?;
    let port = listener.address().map_err(cannot_start)?.port();
    tracing::info!(version = env!("CARGO_PKG_VERSION"), port, "starting");
    let app = App::new(world.clone(), files, port).await?;
    let (stopping, loading) = (app.clone(), app.clone());
    world.spawn(async move {
        stop_signal.await;
        stopping.quit();
    });
    // Until this has finished, the page would show a first run.
    let loaded = world.spawn(async move { loading.refresh(true).await });
    if world.within(DISK_TIMEOUT, loaded).await.is_err() {
        tracing::warn!("the synced folders are slow to load");
    }
    world.spawn(app.clone().supervise());
    app.watch_account_folder();
    world.spawn(app.clone().watch_for_wipe());
    world.spawn(app.clone().watch_inbox());
    #[cfg(windows)]
    world.spawn(file_manager::maintain_menu(app.clone()));
    world.spawn(app.clone().watch_server());
    world.spawn(memory::release_regularly(world.clone()));
    world.spawn(http::serve(world.clone(), listener, http::router(&app)));
    // On a full disk the tray and the page still work, and can say what is wrong.
    app.notify_on_error(instance.publish(&app.access.address).map_err(Problem::from));
    Ok(app)
}

fn run_until_quit(runtime: &Runtime, app: &Arc<App>, arguments: &Arguments) {
    if !arguments.background {
        app.notify_on_error(open_page(&app.files, &app.access.page_url()));
    }
    if !arguments.no_tray {
        tray::run(Handle::new(app.clone(), runtime.handle().clone()));
    }
    runtime.block_on(async {
        drop(app.state.subscribe().wait_for(|state| state.is_stopping).await);
        let is_clean = app.world.within(DISK_TIMEOUT, app.stop_folders()).await.is_ok();
        tracing::info!(is_clean, "stopped");
    });
}

fn open_page(files: &AppFiles, url: &str) -> Result<(), Problem> {
    // Anything but a terminal may be a log that others read.
    if std::io::stderr().is_terminal() {
        print(&format!("If no browser opens, go to {url}"));
    }
    show::page(files, url)
}

fn cannot_start(error: impl std::fmt::Display) -> Problem {
    Problem::new(ProblemCode::Failed, message!("ScaiDrive cannot start: {error}", error))
}

fn print(line: &str) {
    // A program that the desktop started may have no standard error.
    let _ = writeln!(std::io::stderr(), "{line}");
}
