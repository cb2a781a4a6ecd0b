import { Dialog, DialogDescription, DialogDismiss } from '@ariakit/react';
import type { ReactNode } from 'react';
import { createContext, useContext, useLayoutEffect, useState } from 'react';
import type { AskedPlan } from '../api/plans.ts';
import { DialogTitle, Problem } from './dialog-parts.tsx';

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

const HoldContext = createContext<(isHeld: boolean) => void>(() => undefined);

interface PlanProps<Plan> {
  readonly of: AskedPlan<Plan>;
  /** Whether the plan says that the action is not possible. */
  readonly isRefusal?: (plan: Plan) => boolean;
  readonly children: (plan: Plan) => ReactNode;
}

/** Shows what the server says about the action. Until it has, the question around it can't be confirmed. */
export function Consequences<Plan>({ of: { plan, error }, isRefusal, children }: PlanProps<Plan>) {
  const hold = useContext(HoldContext);
  const isHeld = plan === undefined || isRefusal?.(plan) === true;
  useLayoutEffect(() => hold(isHeld), [hold, isHeld]);
  if (plan !== undefined) return children(plan);
  return error === null ? <p className="quiet">Checking…</p> : <Problem error={error.message} />;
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
  const [isHeld, hold] = useState(false);
  return (
    <Dialog className="dialog" open onClose={onClose} backdrop={<div className="backdrop" />}>
      <DialogTitle>{title}</DialogTitle>
      <DialogDescription render={<div />}>
        <HoldContext value={hold}>{children}</HoldContext>
      </DialogDescription>
      <div className="dialog-buttons">
        <DialogDismiss className="button plain">{closeLabel}</DialogDismiss>
        <button
          className={`button ${isHarmless ? 'main' : 'danger'}`}
          type="button"
          disabled={isHeld}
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
