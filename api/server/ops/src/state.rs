//! The in-memory state of features, by type. A feature's state is created when it is first used.

use std::any::Any;
use std::sync::OnceLock;

type Value = Box<dyn Any + Send + Sync>;

/// A list that only grows, so a lookup takes no lock. It has about one entry per feature.
#[derive(Default)]
pub(crate) struct FeatureStates(OnceLock<(Value, Box<FeatureStates>)>);

impl FeatureStates {
    pub(crate) fn get<T: Default + Send + Sync + 'static>(&self) -> &T {
        let mut list = self;
        loop {
            let (value, rest) = list.0.get_or_init(|| (Box::<T>::default(), Box::default()));
            if let Some(value) = value.downcast_ref() {
                return value;
            }
            list = rest;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::FeatureStates;

    #[test]
    fn each_type_has_one_value() {
        let states = FeatureStates::default();
        *states.get::<Mutex<u8>>().lock().unwrap() += 1;
        *states.get::<Mutex<u16>>().lock().unwrap() += 2;
        assert_eq!(*states.get::<Mutex<u8>>().lock().unwrap(), 1);
        assert_eq!(*states.get::<Mutex<u16>>().lock().unwrap(), 2);
    }
}
