//! Resizes pictures with a Lanczos filter, on the processor's vector instructions.

use std::sync::Arc;

use image::{DynamicImage, ImageBuffer, Pixel, RgbaImage};
use pic_scale::{
    ImageSize, ImageStore, ImageStoreMut, PicScaleError, Resampling, ResamplingFunction, Scaler,
};

type Picture<P> = ImageBuffer<P, Vec<u8>>;
/// The method of a [`Scaler`] for pixels with `N` channels.
type Planner<const N: usize> =
    fn(&Scaler, ImageSize, ImageSize) -> Result<Arc<Resampling<u8, N>>, PicScaleError>;

/// Returns the picture with this width and height, or `None` if it has no pixels.
pub(crate) fn resize(image: DynamicImage, target: (u32, u32)) -> Option<DynamicImage> {
    if (image.width(), image.height()) == target {
        return Some(image);
    }
    let colour = image.color();
    Some(match (colour.has_color(), colour.has_alpha()) {
        (false, false) => {
            resample(&image.into_luma8(), target, Scaler::plan_planar_resampling)?.into()
        }
        (true, false) => resample(&image.into_rgb8(), target, Scaler::plan_rgb_resampling)?.into(),
        (false, true) => {
            resample_weighted(image.into_luma_alpha8(), target, Scaler::plan_cbcr_resampling)?
                .into()
        }
        (true, true) => resample_weighted(image.into_rgba8(), target, plan_four_channels)?.into(),
    })
}

/// The same for a picture whose fourth channel is an ink and not its opacity.
pub(crate) fn resize_inks(inks: &RgbaImage, target: (u32, u32)) -> Option<DynamicImage> {
    Some(resample(inks, target, plan_four_channels)?.into())
}

fn plan_four_channels(
    scaler: &Scaler,
    source: ImageSize,
    target: ImageSize,
) -> Result<Arc<Resampling<u8, 4>>, PicScaleError> {
    scaler.plan_rgba_resampling(source, target, false)
}

/// Weights each pixel by its opacity, so that the colour of invisible pixels does not show at
/// edges. The library would do that in a copy, for which the largest pictures leave no memory.
fn resample_weighted<P: Pixel<Subpixel = u8>, const N: usize>(
    mut picture: Picture<P>,
    target: (u32, u32),
    plan: Planner<N>,
) -> Option<Picture<P>> {
    map_translucent::<N>(&mut picture, |sample, alpha| (sample * alpha + 127) / 255);
    let mut resized = resample(&picture, target, plan)?;
    map_translucent::<N>(&mut resized, |sample, alpha| (sample * 255 + alpha / 2) / alpha.max(1));
    Some(resized)
}

/// Changes the colour of each pixel that is not opaque. Its last channel is its opacity.
fn map_translucent<const N: usize>(samples: &mut [u8], change: impl Fn(u32, u32) -> u32) {
    for pixel in samples.as_chunks_mut::<N>().0.iter_mut().filter(|it| it[N - 1] < u8::MAX) {
        let alpha = u32::from(pixel[N - 1]);
        for sample in &mut pixel[..N - 1] {
            *sample = u8::try_from(change(u32::from(*sample), alpha)).unwrap_or(u8::MAX);
        }
    }
}

fn resample<P: Pixel<Subpixel = u8>, const N: usize>(
    picture: &Picture<P>,
    (width, height): (u32, u32),
    plan: Planner<N>,
) -> Option<Picture<P>> {
    let from = ImageSize::new(picture.width() as usize, picture.height() as usize);
    let to = ImageSize::new(width as usize, height as usize);
    let mut samples = vec![0; to.width * to.height * N];
    let source = ImageStore::from_slice(picture.as_raw(), from.width, from.height).ok()?;
    let mut target = ImageStoreMut::from_slice(&mut samples, to.width, to.height).ok()?;
    let plan = plan(&Scaler::new(ResamplingFunction::Lanczos3), from, to).ok()?;
    plan.resample(&source, &mut target).ok()?;
    Picture::from_raw(width, height, samples)
}
