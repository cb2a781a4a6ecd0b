import { Dialog, DialogDismiss } from '@ariakit/react';
import type { ReactNode } from 'react';
import { DialogTitle, Problem } from './dialog-parts.tsx';
import { useAttempt } from './use-attempt.ts';

interface Props {
  readonly title: string;
  readonly label: string;
  /** Why the server would refuse the action. */
  readonly refusal: Error | null;
  /** Undefined until it is known what the action would do. */
  readonly submit: (() => Promise<unknown>) | undefined;
  readonly onClose: () => void;
  readonly children: ReactNode;
}

/** A dialog that can only be confirmed with the server's plan, and that stays open if the request fails. */
export function PlanDialog({ title, label, refusal, submit, onClose, children }: Props) {
  const { attempt, error, isBusy } = useAttempt();
  return (
    <Dialog
      className="dialog"
      open
      onClose={onClose}
      hideOnInteractOutside={false}
      backdrop={<div className="backdrop" />}
    >
      <DialogTitle>{title}</DialogTitle>
      {children}
      <Problem error={error ?? refusal?.message ?? null} />
      <div className="dialog-buttons">
        <DialogDismiss className="button plain">Cancel</DialogDismiss>
        <button
          className="button main"
          type="button"
          disabled={isBusy || submit === undefined}
          onClick={() => submit && attempt(() => submit().then(onClose))}
        >
          {label}
        </button>
      </div>
    </Dialog>
  );
}
