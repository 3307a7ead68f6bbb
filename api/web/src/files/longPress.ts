import { type PointerEvent, useEffect, useEffectEvent, useRef, useState } from 'react';

const HOLD_MS = 450;
/** A finger that moves further than this many pixels is scrolling. */
const SLOP = 10;

/** Detects a finger that rests on an element. Safari sends no `contextmenu` event for that. */
export function useLongPress(onLongPress: () => void) {
  const [start, setStart] = useState<{ x: number; y: number }>();
  const hasFired = useRef(false);
  const fire = () => {
    if (!hasFired.current) onLongPress();
    hasFired.current = true;
  };
  const onHeld = useEffectEvent(fire);
  useEffect(() => {
    if (!start) return;
    const timer = setTimeout(() => onHeld(), HOLD_MS);
    return () => clearTimeout(timer);
  }, [start]);
  const cancel = () => setStart(undefined);
  return {
    /** Whether the last press was long. The click that ends it is not a tap. */
    wasLong: () => hasFired.current,
    /** Counts a press as long because the system does, and returns whether there is one. */
    finish() {
      if (start) fire();
      return hasFired.current;
    },
    handlers: {
      onPointerDown({ pointerType, clientX: x, clientY: y, target }: PointerEvent) {
        hasFired.current = false;
        if (pointerType !== 'mouse' && !(target as Element).closest('button, label'))
          setStart({ x, y });
      },
      onPointerMove({ clientX: x, clientY: y }: PointerEvent) {
        if (start && Math.hypot(x - start.x, y - start.y) > SLOP) cancel();
      },
      onPointerUp: cancel,
      onPointerCancel: cancel,
    },
  };
}
