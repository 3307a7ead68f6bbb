import { createContext, type PointerEvent, use, useRef, useState } from 'react';

import { confine, FITTED, type Point, transform, type View } from './zoom';

/** What a tap and a swipe do. It is set in a preview, where a photo has the window to itself. */
export const PhotoGestures = createContext<
  { onTap: () => void; onSwipe?: (by: number) => void } | undefined
>(undefined);

/** Distances in pixels. */
const SWIPE_MIN = 60;
const TAP_MAX = 10;
const DOUBLE_TAP_MAX = 40;
const DOUBLE_TAP_MS = 300;
const DOUBLE_TAP_SCALE = 2.5;

const distance = (one: Point, other: Point) => Math.hypot(one.x - other.x, one.y - other.y);
const middle = (one: Point, other: Point) => ({
  x: (one.x + other.x) / 2,
  y: (one.y + other.y) / 2,
});

function pointOf({ currentTarget, clientX, clientY }: PointerEvent): Point {
  const { x, y, width, height } = currentTarget.getBoundingClientRect();
  return { x: clientX - x - width / 2, y: clientY - y - height / 2 };
}

interface PhotoProps {
  name: string;
  src: string;
  onError: () => void;
}

/** A picture that fingers can enlarge, move and swipe away. */
export function Photo({ name, src, onError }: PhotoProps) {
  const gestures = use(PhotoGestures);
  const image = useRef<HTMLImageElement>(null);
  const [view, setView] = useState(FITTED);
  const fingers = useRef(new Map<number, Point>());
  /** Where the finger came down. A second finger rules out a tap and a swipe. */
  const start = useRef<Point>(undefined);
  const lastTap = useRef<Point & { time: number }>(undefined);

  const change = ({ currentTarget }: PointerEvent, next: (view: View) => View) => {
    const frame = currentTarget.getBoundingClientRect();
    const { naturalWidth: width = 0, naturalHeight: height = 0 } = image.current ?? {};
    setView((now) => confine(next(now), { width, height }, frame));
  };
  const onPointerDown = (event: PointerEvent) => {
    if (event.pointerType === 'mouse') return;
    fingers.current.set(event.pointerId, pointOf(event));
    start.current = fingers.current.size === 1 ? pointOf(event) : undefined;
  };
  const onPointerMove = (event: PointerEvent) => {
    const [from, to] = [fingers.current.get(event.pointerId), pointOf(event)];
    if (!from) return;
    fingers.current.set(event.pointerId, to);
    const other = [...fingers.current.values()].find((finger) => finger !== to);
    if (other) {
      const factor = distance(to, other) / Math.max(1, distance(from, other));
      change(event, (now) => transform(now, middle(from, other), middle(to, other), factor));
    } else if (view.scale > 1) change(event, (now) => transform(now, from, to, 1));
    else if (start.current && gestures?.onSwipe) setView({ ...FITTED, x: to.x - start.current.x });
  };
  const tap = (event: PointerEvent, at: Point) => {
    const last = lastTap.current;
    const isDouble =
      last && event.timeStamp - last.time < DOUBLE_TAP_MS && distance(last, at) < DOUBLE_TAP_MAX;
    lastTap.current = isDouble ? undefined : { ...at, time: event.timeStamp };
    // The second tap undoes what the first did.
    gestures?.onTap();
    if (isDouble)
      change(event, (now) => (now.scale > 1 ? FITTED : transform(now, at, at, DOUBLE_TAP_SCALE)));
  };
  const onPointerEnd = (event: PointerEvent) => {
    if (!fingers.current.delete(event.pointerId)) return;
    change(event, (now) => now);
    const [from, to] = [start.current, pointOf(event)];
    if (!from || event.type === 'pointercancel') return;
    const across = Math.abs(to.x - from.x);
    if (distance(from, to) < TAP_MAX) tap(event, to);
    else if (view.scale === 1 && across > Math.max(SWIPE_MIN, Math.abs(to.y - from.y)))
      gestures?.onSwipe?.(to.x < from.x ? 1 : -1);
  };

  const picture = (
    <img
      ref={image}
      className="viewer-media"
      alt={name}
      style={{ translate: `${view.x}px ${view.y}px`, scale: view.scale }}
      {...{ src, onError }}
    />
  );
  if (!gestures) return picture;
  return (
    <div
      className="photo"
      {...{ onPointerDown, onPointerMove }}
      onPointerUp={onPointerEnd}
      onPointerCancel={onPointerEnd}
    >
      {picture}
    </div>
  );
}
