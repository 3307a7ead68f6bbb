//! The icons of the pages, as inline SVG.

use maud::{Markup, html};

/// A line drawing on a 24 by 24 grid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Icon {
    Alert,
    Archive,
    Audio,
    Check,
    Clock,
    Document,
    Download,
    File,
    Folder,
    Image,
    Link,
    Lock,
    Logo,
    Mail,
    Sheet,
    Slides,
    Upload,
    Video,
}

impl Icon {
    const fn path(self) -> &'static str {
        match self {
            Self::Alert => "M12 3a9 9 0 1 0 0 18a9 9 0 0 0 0-18zM12 7.5v5.5M12 16.5v.01",
            Self::Archive => "M3 4h18v5H3zM5 9v11h14V9M10 13h4",
            Self::Audio => {
                "M9 18V6l11-2v12M9 18a2.5 2.5 0 1 1-5 0a2.5 2.5 0 0 1 5 0M20 16a2.5 2.5 0 1 1-5 0\
                 a2.5 2.5 0 0 1 5 0"
            }
            Self::Check => "M5 12.5l4.5 4.5L19 7.5",
            Self::Clock => "M12 3a9 9 0 1 0 0 18a9 9 0 0 0 0-18zM12 7v5l3 2",
            Self::Document => "M5 3h9l5 5v13H5zM14 3v5h5M9 13h6M9 17h6",
            Self::Download => "M12 4v11M7.5 11l4.5 4.5 4.5-4.5M5 20h14",
            Self::File => "M5 3h9l5 5v13H5zM14 3v5h5",
            Self::Folder => {
                "M3 7a2 2 0 0 1 2-2h4l2 2.5h8a2 2 0 0 1 2 2V17a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2z"
            }
            Self::Image => "M4 4h16v16H4zM4 17l5-5 4 4 2.5-2.5L20 18M15.5 8.5v.01",
            Self::Link => "M9 7H7a5 5 0 0 0 0 10h2M15 7h2a5 5 0 0 1 0 10h-2M8 12h8",
            Self::Lock => "M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4M12 15v2",
            Self::Logo => "M12 4l8 4.5-8 4.5-8-4.5zM4 12.5l8 4.5 8-4.5M4 16.5l8 4.5 8-4.5",
            Self::Mail => "M3 5h18v14H3zM3 7l9 6 9-6",
            Self::Sheet => "M4 4h16v16H4zM4 9.5h16M4 15h16M10 4v16",
            Self::Slides => "M3 4h18v12H3zM12 16v4M8 20h8",
            Self::Upload => "M12 16V5M7.5 9L12 4.5 16.5 9M5 20h14",
            Self::Video => "M3 5h18v14H3zM10 9l5 3-5 3z",
        }
    }
}

impl maud::Render for Icon {
    fn render(&self) -> Markup {
        html! { svg.icon viewBox="0 0 24 24" aria-hidden="true" { path d=(self.path()) {} } }
    }
}
