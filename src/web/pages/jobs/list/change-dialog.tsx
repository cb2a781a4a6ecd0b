import { Dialog, DialogDismiss } from '@ariakit/react';
import { type FormEvent, useState } from 'react';
import type { JobPatch } from '../../../api/bulk-changes.ts';
import { messageOf } from '../../../api/client.ts';
import { type JobSelection, listedOnly, listedPrefix } from '../../../api/job-selection.ts';
import { useWho } from '../../../api/session.ts';
import { useTeamNames } from '../../../api/team-names.ts';
import { DialogTitle, Problem, Select } from '../../../components/dialog-parts.tsx';
import { EditPreview, useEditPreview } from '../../../components/edit-preview.tsx';
import { Icon } from '../../../components/icon.tsx';
import { useDebounced } from '../../../components/use-debounced.ts';
import { countText } from '../../../format/formats.ts';
import { type Draft, withValue } from '../edit/draft.ts';
import { FieldView } from '../edit/field.tsx';
import { type Field, ownerField, storedPathsOf } from '../edit/fields.ts';
import type { FormState } from '../edit/form-state.ts';
import { patchOf, settingGroups } from './change-settings.ts';
import { whichJobs } from './use-job-actions.ts';

interface Props {
  readonly jobs: readonly string[];
  /** Conditions that match exactly these jobs, if there are any. */
  readonly selection: JobSelection | null;
  /** The executor of all jobs. Empty if they have different ones. */
  readonly executor: string;
  readonly onConfirm: (settings: JobPatch) => void;
  readonly onClose: () => void;
}

/** A dialog to change settings of several jobs. It shows the differences before they are applied. */
export default function ChangeDialog({ jobs, selection, executor, onConfirm, onClose }: Props) {
  const groups = settingGroups(executor);
  const [paths, setPaths] = useState<readonly string[]>([]);
  const [draft, setDraft] = useState<Draft>({ executor });
  const teams = useTeamNames();
  const prefix = listedPrefix(useWho());
  const all = groups.flatMap(({ fields }) => fields);
  const fields = paths.flatMap((path) => all.find((field) => field.path === path) ?? []);
  const settings = patchOf(fields, draft);
  const typed = JSON.stringify(settings);
  const asked = useDebounced(typed);
  const {
    data: preview,
    error,
    isFetching,
  } = useEditPreview(
    asked === 'null'
      ? null
      : { ...whichJobs('change', jobs, selection && listedOnly(selection, prefix)), settings: JSON.parse(asked) },
  );
  const isCurrent = settings !== null && !isFetching && asked === typed;
  const changed = preview?.changed ?? 0;
  const form: FormState = {
    draft,
    set: (path, value) => setDraft((before) => withValue(before, path, value)),
    leave: () => undefined,
    errorAt: () => null,
  };
  const remove = (field: Field): void => {
    setPaths(paths.filter((one) => one !== field.path));
    setDraft(storedPathsOf(field).reduce((before, path) => withValue(before, path, undefined), draft));
  };
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    if (!isCurrent || settings === null || changed === 0) return;
    onClose();
    onConfirm(settings);
  };
  return (
    <Dialog className="dialog wide change-dialog" open onClose={onClose} backdrop={<div className="backdrop" />}>
      <DialogTitle>Change {countText(jobs.length, 'job')}</DialogTitle>
      <form onSubmit={submit}>
        {fields.map((field) => (
          <div key={field.path} className="changed-setting">
            <FieldView
              field={{ ...field, width: 'full' }}
              form={form}
              isFirst
              {...(field.path === ownerField.path ? { suggestions: teams } : {})}
            />
            <button
              className="button square plain"
              type="button"
              aria-label={`Keep ${field.label}`}
              onClick={() => remove(field)}
            >
              <Icon name="close" />
            </button>
          </div>
        ))}
        <Select aria-label="Setting" value="" onChange={(path) => setPaths([...paths, path])}>
          <option value="">{fields.length === 0 ? 'Select a setting' : 'Change another setting'}</option>
          {groups.map(({ title, fields: choices }) => (
            <optgroup key={title} label={title}>
              {choices
                .filter(({ path }) => !paths.includes(path))
                .map(({ path, label }) => (
                  <option key={path} value={path}>
                    {label}
                  </option>
                ))}
            </optgroup>
          ))}
        </Select>
        {preview && settings !== null && <EditPreview preview={preview} />}
        <Problem error={error === null || settings === null ? null : messageOf(error)} />
        <div className="dialog-buttons">
          <DialogDismiss className="button plain">Cancel</DialogDismiss>
          <button className="button main" type="submit" disabled={!isCurrent || changed === 0}>
            Change {isCurrent ? countText(changed, 'job') : 'jobs'}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
