import { Dialog, DialogDismiss } from '@ariakit/react';
import { DialogTitle } from '../components/dialog-parts.tsx';

const keys: readonly (readonly [keys: string, does: string])[] = [
  ['Ctrl K', 'find a job, page or action'],
  ['g then j p r s n', 'Jobs, Problems, Runs, Schedule, Nodes'],
  ['/', 'search this list'],
  ['j k, arrows', 'next or previous row; Page Up and Page Down move by 10 rows'],
  ['Enter', 'open the row'],
  ['x, Shift x', 'select a row; with Shift, a range of rows'],
  ['r', 'run the selected jobs, or the current one'],
  ['d', 'disable the selected jobs, or the current one'],
  ['n', 'new job'],
  ['e', 'edit the job'],
  ['e, w, Home, End', 'in a log: next error, wrap lines, go to the start, follow new output'],
  ['Ctrl Enter', 'save the form'],
  ['Esc', 'close the dialog, or clear the selection'],
];

export default function KeyHelp({ close }: { readonly close: () => void }) {
  return (
    <Dialog className="dialog" open onClose={close} backdrop={<div className="backdrop" />}>
      <DialogTitle>Keyboard shortcuts</DialogTitle>
      <dl className="facts">
        {keys.map(([pressed, does]) => (
          <div key={pressed} className="fact">
            <dt>
              <kbd>{pressed}</kbd>
            </dt>
            <dd>{does}</dd>
          </div>
        ))}
      </dl>
      <p className="quiet">Letter keys do nothing while a field has the focus.</p>
      <div className="dialog-buttons">
        <DialogDismiss className="button">Close</DialogDismiss>
      </div>
    </Dialog>
  );
}
