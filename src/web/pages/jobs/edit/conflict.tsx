import { Dialog, DialogDescription, DialogDismiss } from '@ariakit/react';
import { DialogTitle } from '../../../components/dialog-parts.tsx';
import { changes, type Draft } from './draft.ts';
import type { TheirVersion } from './use-save.ts';

interface Props {
  /** The job as it was when the form was opened. */
  readonly base: Draft;
  readonly mine: Draft;
  readonly theirs: TheirVersion;
  readonly onSave: () => void;
  readonly onClose: () => void;
}

/** Shows the changes that another user has saved since the form was opened, next to those in the form. */
export function Conflict({ base, mine, theirs, onSave, onClose }: Props) {
  const own = new Map(changes(base, mine).map((change) => [change.path, change]));
  const hidden = theirs.hiddenChanges.map((path) => ({ path, after: 'another secret, which is hidden' }));
  const others = [...changes(base, theirs.job), ...hidden];
  const isShared = others.some(({ path }) => own.has(path));
  return (
    <Dialog className="dialog wide" open onClose={onClose} backdrop={<div className="backdrop" />}>
      <DialogTitle>Someone else has changed this job</DialogTitle>
      <DialogDescription>
        Only the settings that you changed are saved.
        {isShared && ' If both of you changed the same setting, your value is saved.'}
      </DialogDescription>
      <table className="conflict">
        <thead>
          <tr>
            <th>Setting</th>
            <th>Theirs</th>
            <th>Yours</th>
          </tr>
        </thead>
        <tbody>
          {others.map(({ path, after }) => {
            const change = own.get(path);
            return (
              <tr key={path}>
                <th scope="row">{path}</th>
                <td>
                  <Value text={after} isKept={change === undefined} />
                </td>
                <td>
                  {change === undefined ? (
                    <span className="quiet">not changed</span>
                  ) : (
                    <Value text={change.after} isKept />
                  )}
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
      <div className="dialog-buttons">
        <DialogDismiss className="button">Back to the form</DialogDismiss>
        <button className="button main" type="button" onClick={onSave}>
          Save my changes
        </button>
      </div>
    </Dialog>
  );
}

function Value({ text, isKept }: { readonly text: string | undefined; readonly isKept: boolean }) {
  if (text === undefined) return <span className="quiet">removed</span>;
  return isKept ? <ins>{text}</ins> : <del>{text}</del>;
}
