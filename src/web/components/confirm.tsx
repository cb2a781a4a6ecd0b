import { Dialog, DialogDescription, DialogDismiss } from '@ariakit/react';
import type { ReactNode } from 'react';
import { DialogTitle } from './dialog-parts.tsx';

interface Props {
  readonly title: string;
  readonly children: ReactNode;
  /** The label of the confirmation button, such as "Delete 2 jobs". */
  readonly label: string;
  readonly closeLabel?: string;
  readonly onConfirm: () => void;
  readonly onClose: () => void;
  /** Whether the action deletes and stops nothing. */
  readonly isHarmless?: boolean;
}

/** Asks for confirmation before an action that can't be undone. */
export function Confirm({
  title,
  children,
  label,
  closeLabel = 'Cancel',
  onConfirm,
  onClose,
  isHarmless = false,
}: Props) {
  return (
    <Dialog className="dialog" open onClose={onClose} backdrop={<div className="backdrop" />}>
      <DialogTitle>{title}</DialogTitle>
      <DialogDescription render={<div />}>{children}</DialogDescription>
      <div className="dialog-buttons">
        <DialogDismiss className="button plain">{closeLabel}</DialogDismiss>
        <button
          className={`button ${isHarmless ? 'main' : 'danger'}`}
          type="button"
          onClick={() => {
            onClose();
            onConfirm();
          }}
        >
          {label}
        </button>
      </div>
    </Dialog>
  );
}
