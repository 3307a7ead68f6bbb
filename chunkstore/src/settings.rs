//! The chunk store's settings, with their defaults and bounds.

use node_base::limits::BATCH_BYTES_MAX;
use node_base::{Duration, NodeId};

use crate::drive::index::PACK_MAX;
use crate::keys::MaskKey;

pub(crate) const PACK_BYTES_MIN: u64 = 1 << 16;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The cluster id. Drives of another cluster are rejected.
    pub cluster: u128,
    pub mask: MaskKey,
    pub node: NodeId,
    pub zone: String,
    /// A pack (append-only shard file) is closed at about this size, or half the reserve if less.
    pub pack_bytes: u64,
    /// Space kept free on each drive for deletion and compaction, capped at 2% of its size.
    pub reserve_bytes: u64,
    /// The limit on uncompressed bytes being written, and on those being read. Lower on a slow
    /// node.
    pub in_flight_bytes: u32,
    /// How often scrub, repair and compaction check for work.
    pub maintenance_interval: Duration,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            cluster: 0,
            mask: MaskKey::new(&[0; 32]),
            node: NodeId(1),
            zone: "default".to_owned(),
            pack_bytes: 1 << 30,
            reserve_bytes: node_world::Space::RESERVE_BYTES,
            in_flight_bytes: 64 << 20,
            maintenance_interval: Duration::from_secs(60),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{setting} must be between {min} and {max}, not {value}")]
pub struct SettingsError {
    pub setting: &'static str,
    pub min: u64,
    pub max: u64,
    pub value: u64,
}

impl Settings {
    /// # Errors
    /// The first setting that is out of bounds.
    pub fn check(&self) -> Result<(), SettingsError> {
        // A batch is never split, so a pack can exceed its configured size.
        let pack_max = PACK_MAX - 4 * BATCH_BYTES_MAX as u64;
        let checks = [
            ("pack_bytes", PACK_BYTES_MIN, pack_max, self.pack_bytes),
            ("in_flight_bytes", 16 << 20, 1 << 30, u64::from(self.in_flight_bytes)),
            ("care_seconds", 1, 24 * 3600, self.maintenance_interval.as_secs()),
        ];
        for (setting, min, max, value) in checks {
            if !(min..=max).contains(&value) {
                return Err(SettingsError { setting, min, max, value });
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, Settings, SettingsError};

    #[test]
    fn the_error_states_the_bounds() {
        assert_eq!(Settings::default().check(), Ok(()));
        let small = Settings { in_flight_bytes: 5, ..Settings::default() };
        let error = small.check().expect_err("too few");
        assert_eq!(
            error,
            SettingsError { setting: "in_flight_bytes", min: 16 << 20, max: 1 << 30, value: 5 }
        );
        assert_eq!(
            error.to_string(),
            "in_flight_bytes must be between 16777216 and 1073741824, not 5"
        );
        let short = Settings { maintenance_interval: Duration::ZERO, ..Settings::default() };
        let error = short.check().expect_err("too short");
        assert_eq!(error.to_string(), "care_seconds must be between 1 and 86400, not 0");
    }
}
