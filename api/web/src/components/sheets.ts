// Lets Back close the topmost sheet on a phone.
//
// The first sheet adds a guard: a history entry with the same address. Removing it when the sheet
// closes would race with the navigation that its action starts, so the guard stays. The next
// navigation replaces it, and Back passes over it.
import { useEffectEvent, useLayoutEffect } from 'react';
import type { AroundNavHandler } from 'wouter';

import { usePhone } from './phone';

const GUARD = 'sheet';

/** The function that closes each open sheet, the topmost last. */
const sheets: (() => void)[] = [];
/** The address of the current entry, if that is a guard. */
let guardUrl: string | undefined;
/** The address of the entry before the guard. */
let coveredUrl: string | undefined;

const isOnGuard = () => history.state === GUARD;

function track(): void {
  guardUrl = isOnGuard() ? location.href : undefined;
  if (!guardUrl || !coveredUrl) coveredUrl = location.href;
}

function onPopState(): void {
  const left = guardUrl;
  const isOneStepBack = !isOnGuard() && location.href === coveredUrl;
  track();
  if (!left || !isOneStepBack) return;
  const close = sheets.at(-1);
  if (!close) return history.back();
  if (location.href !== left) history.replaceState(null, '', left);
  close();
  // Browsers skip entries that a page adds without a tap, so the next sheet reuses this guard.
  setTimeout(() => sheets.length > 0 && !isOnGuard() && history.forward());
}

/** Starts to follow the history. Call it before the router renders, to hear of Back first. */
export function watchHistory(): void {
  track();
  addEventListener('popstate', onPopState);
  // The router dispatches these.
  for (const type of ['pushState', 'replaceState']) addEventListener(type, track);
}

/** Makes the router reuse the guard's entry. */
export const navigateOverGuard: AroundNavHandler = (navigate, to, options) => {
  if (!isOnGuard()) return navigate(to, options);
  navigate(to, { ...options, replace: true, state: options?.replace ? GUARD : null });
};

/** Calls `onClose` when the user goes back, while the component is shown on a phone. */
export function useCloseOnBack(onClose: () => void, isOpen = true): void {
  const isSheet = usePhone() && isOpen;
  const onBack = useEffectEvent(onClose);
  useLayoutEffect(() => {
    if (!isSheet || !coveredUrl) return;
    const close = () => onBack();
    sheets.push(close);
    if (!isOnGuard()) history.pushState(GUARD, '');
    return () => void sheets.splice(sheets.indexOf(close), 1);
  }, [isSheet]);
}
