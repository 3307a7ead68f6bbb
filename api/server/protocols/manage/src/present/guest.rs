//! Guests.

use api_ops::meta::query::guest::GuestView;
use api_ops::meta::table::people::UserStatus;
use api_types::Time;
use api_types::v1::guests::{Guest, GuestStatus};

pub(crate) const fn status_row(status: GuestStatus) -> UserStatus {
    match status {
        GuestStatus::Active => UserStatus::Active,
        GuestStatus::Suspended => UserStatus::Suspended,
        GuestStatus::Expired => UserStatus::Inactive,
    }
}

pub(crate) fn guest(view: GuestView) -> Guest {
    let sponsor = view.sponsor.filter(|row| row.status != UserStatus::Deleted);
    Guest {
        id: view.id.to_string(),
        email: view.user.email,
        display_name: view.user.display_name,
        status: match view.user.status {
            UserStatus::Active => GuestStatus::Active,
            UserStatus::Inactive => GuestStatus::Expired,
            UserStatus::Suspended | UserStatus::Pending | UserStatus::Deleted => {
                GuestStatus::Suspended
            }
        },
        sponsor_id: view.guest.sponsor.to_string(),
        sponsor_email: sponsor.map(|row| row.email),
        grant_count: view.grants,
        used_bytes: view.used_bytes,
        created_at: Time(view.user.created_at),
        last_active_at: view.guest.used_at.map(Time),
        expires_at: view.expires_at.map(Time),
    }
}
