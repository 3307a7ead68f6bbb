// Keeps a button from acting twice, on every page.

const CONTROLS = 'button, [role=menuitem], .dialog-backdrop';

/**
 * Drops the second click of a double click, and the repeats of a held Enter key. The second click
 * can also land on a button that the first one has revealed. A control that is meant to be pressed
 * in quick succession, such as "Next", has the attribute `data-repeats`, or is inside one.
 */
export function ignoreRepeats(): void {
  const drop = (event: Event, selector: string) => {
    const control = event.target instanceof Element && event.target.closest(selector);
    if (!control || control.closest('[data-repeats]')) return;
    event.preventDefault();
    event.stopImmediatePropagation();
  };
  addEventListener('click', (event) => event.detail > 1 && drop(event, CONTROLS), true);
  addEventListener(
    'keydown',
    (event) => event.repeat && event.key === 'Enter' && drop(event, `${CONTROLS}, input`),
    true,
  );
}
