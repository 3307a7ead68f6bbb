import { Dialog as Base } from '@base-ui/react/dialog';
import { useMutation } from '@tanstack/react-query';
import { X } from 'lucide-react';
import { type ReactNode, useRef } from 'react';

import { errorMessage } from '../api/errors';
import { commonText } from '../messages';
import { Button, IconButton } from './Button';
import { useCloseOnBack } from './sheets';

interface DialogProps {
  title: string;
  onClose: () => void;
  size?: 'normal' | 'wide' | 'panel';
  footer?: ReactNode;
  children: ReactNode;
}

/** The element that gets the focus. */
const FIRST_FIELD = '[data-autofocus], .dialog-body :is(input, textarea):not(:disabled)';

/** A modal dialog, or a phone's bottom sheet, that is open while it is rendered. */
export function Dialog({ title, onClose, size = 'normal', footer, children }: DialogProps) {
  const popup = useRef<HTMLDivElement>(null);
  useCloseOnBack(onClose);
  return (
    <Base.Root open onOpenChange={(open) => open || onClose()}>
      <Base.Portal>
        <Base.Backdrop className="dialog-backdrop" forceRender />
        <Base.Popup
          ref={popup}
          className={`dialog dialog-${size}`}
          aria-modal
          initialFocus={() => popup.current?.querySelector<HTMLElement>(FIRST_FIELD) ?? true}
        >
          <div className="dialog-header">
            <Base.Title className="truncate">{title}</Base.Title>
            <IconButton icon={X} label={commonText.close} onClick={onClose} />
          </div>
          <div className="dialog-body">{children}</div>
          {footer && <div className="dialog-footer">{footer}</div>}
        </Base.Popup>
      </Base.Portal>
    </Base.Root>
  );
}

interface FormDialogProps extends Omit<DialogProps, 'footer'> {
  submitLabel: string;
  danger?: boolean;
  disabled?: boolean;
  /** The dialog closes when this succeeds, and shows the error when it fails. */
  onSubmit: (form: FormData) => Promise<unknown>;
}

/** A dialog with a form, or with only text to confirm an action that cannot be undone. */
export function FormDialog(props: FormDialogProps) {
  const { submitLabel, danger, disabled, onSubmit, children, ...dialog } = props;
  const submit = useMutation({ mutationFn: (form: FormData) => onSubmit(form) });
  return (
    <Dialog {...dialog}>
      <form
        className="stack dialog-form"
        onSubmit={(event) => {
          event.preventDefault();
          event.stopPropagation();
          if (submit.isPending) return;
          submit.mutate(new FormData(event.currentTarget), { onSuccess: () => dialog.onClose() });
        }}
      >
        {children}
        {submit.isError && (
          <p className="notice notice-danger" role="alert">
            {errorMessage(submit.error)}
          </p>
        )}
        <div className="dialog-actions">
          <Button onClick={dialog.onClose}>{commonText.cancel}</Button>
          <Button
            type="submit"
            variant={danger ? 'danger' : 'primary'}
            busy={submit.isPending}
            disabled={disabled}
          >
            {submitLabel}
          </Button>
        </div>
      </form>
    </Dialog>
  );
}
