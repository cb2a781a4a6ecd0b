import { Dialog, DialogDescription, DialogDismiss } from '@ariakit/react';
import type { MergedJob } from '../../../../../dist/api-types.d.ts';
import { DialogTitle } from '../../../components/dialog-parts.tsx';

interface Props {
  readonly theirs: MergedJob;

  readonly onSave: () => void;
  readonly onClose: () => void;
}

/** Shows the changes that another user has saved since the form was opened, next to those in the form. */
export function Conflict({ theirs: { differences }, onSave, onClose }: Props) {
  const isShared = differences.some(({ theirs, saved }) => theirs !== saved);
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
          {differences.map(({ key, theirs, saved }) => (
            <tr key={key}>
              <th scope="row">{key}</th>
              <td>
                <Value text={theirs} isKept={theirs === saved} />
              </td>
              <td>{theirs === saved ? <span className="quiet">not changed</span> : <Value text={saved} isKept />}</td>
            </tr>
          ))}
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

function Value({ text, isKept }: { readonly text: string | null; readonly isKept: boolean }) {
  if (text === null) return <span className="quiet">removed</span>;
  return isKept ? <ins>{text}</ins> : <del>{text}</del>;
}
