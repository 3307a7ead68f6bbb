// Enhances the link page: local times, arrow keys, and a message for media that cannot be played.
// The page works without it.

const { lang } = document.documentElement;
/** The browser's regional variant of the page's language. */
const region = navigator.languages.find((tag) => new RegExp(`^${lang}(-[A-Z]{2})?$`).test(tag));
// As in the web app, the pseudo-locale has Greek dates and numbers.
const locale = lang === "en-XA" ? "el" : (region ?? lang);

for (const element of document.querySelectorAll("time")) {
  const timeStyle = element.hasAttribute("data-with-time") ? "short" : undefined;
  const date = new Date(element.dateTime);
  element.textContent = date.toLocaleString(locale, { dateStyle: "medium", timeStyle });
}

const STEP_KEYS = { ArrowLeft: "prev", ArrowRight: "next" };

addEventListener("keydown", (event) => {
  const hasModifier = event.altKey || event.ctrlKey || event.metaKey || event.shiftKey;
  // Players seek with these keys, and tables and text scroll.
  if (hasModifier || event.target.closest("audio, video, pre, [tabindex]")) return;
  document.querySelector(`.steps [rel="${STEP_KEYS[event.key]}"]`)?.click();
});

for (const image of document.querySelectorAll(".gallery img")) {
  image.onerror = () => image.remove();
  if (image.complete && image.currentSrc && image.naturalWidth === 0) image.remove();
}

for (const player of document.querySelectorAll("audio, video")) {
  const check = () => {
    // A browser that lacks only the video codec would play the sound alone.
    const lacksPicture = player.videoWidth === 0 && player.readyState >= player.HAVE_METADATA;
    if (!player.error && !lacksPicture) return;
    player.remove();
    document.querySelector(".unplayable").hidden = false;
  };
  player.onerror = player.onloadedmetadata = check;
  check();
}

// Firefox offers to save media in this menu, whatever `controlslist` says.
for (const media of document.querySelectorAll(".view-only :is(img, audio, video)")) {
  media.oncontextmenu = (event) => event.preventDefault();
}
