import { Menu, MenuButton, MenuItem, MenuProvider } from '@ariakit/react';
import { useRef, useState } from 'react';
import { useLocation } from 'wouter';
import type { NotRepeatedRun } from '../../../../dist/api-types.d.ts';
import { allows, type WithActions } from '../../api/offers.ts';
import { Icon } from '../../components/icon.tsx';
import { undonePath } from '../../format/job-state.ts';
import { useDismissal } from '../reruns/dismiss.tsx';
import type { Asked } from '../reruns/start.ts';
import { MarkDone } from '../runs/nights/step-dialogs.tsx';
import type { NamedStep } from '../runs/nights/steps.ts';

interface Props {
  readonly about: string;
  readonly of: WithActions<NotRepeatedRun['actions'][number]>;
  readonly asked: Asked;
  readonly count: number;
  /** The oldest run of a row. Undefined for the whole list. */
  readonly run?: NotRepeatedRun;
}

/** Returns the step that a person can do manually, so that its chain continues. */
function stepOf(run: NotRepeatedRun | undefined): NamedStep | null {
  if (run?.step === undefined || !allows(run, 'done')) return null;
  return { job: run.job, ...run.step };
}

/** The less common actions on work that is not done. */
export function WorkMenu({ about, of, asked, count, run }: Props) {
  const [, navigate] = useLocation();
  const mayDismiss = allows(of, 'dismiss');
  const dismissal = useDismissal({ asked, count });
  // The dialog keeps its step, even if the row is updated.
  const [marking, setMarking] = useState<NamedStep | null>(null);
  const button = useRef<HTMLButtonElement>(null);
  const step = stepOf(run);
  // A dialog returns the focus to where it was, and the menu item no longer exists then.
  const fromButton = (open: () => void) => (): void => {
    button.current?.focus();
    open();
  };
  if (run === undefined && !mayDismiss) return null;
  return (
    <>
      <MenuProvider placement="bottom-end">
        <MenuButton ref={button} className="button square plain" aria-label={`More for ${about}`} title="More">
          <Icon name="more" />
        </MenuButton>
        <Menu className="menu" gutter={4} unmountOnHide>
          {run !== undefined && (
            <MenuItem className="menu-item" onClick={() => navigate(undonePath(run))}>
              Why?
            </MenuItem>
          )}
          {step !== null && (
            <MenuItem className="menu-item" onClick={fromButton(() => setMarking(step))}>
              Mark as done…
            </MenuItem>
          )}
          {mayDismiss && (
            <MenuItem className="menu-item" disabled={dismissal.isBusy} onClick={fromButton(dismissal.ask)}>
              {run === undefined ? 'Dismiss all…' : 'Dismiss…'}
            </MenuItem>
          )}
        </Menu>
      </MenuProvider>
      {dismissal.dialog}
      {marking !== null && <MarkDone step={marking} onClose={() => setMarking(null)} />}
    </>
  );
}
