import { useLocation } from 'wouter';
import { request } from '../../../api/client.ts';
import { jobPath } from '../../../format/job-state.ts';
import { FormDialog } from '../../settings/form-dialog.tsx';

interface Props {
  readonly name: string;
  readonly onClose: () => void;
}

/** The dialog to rename a job. Afterwards, it opens the page of the job under its new name. */
export function Rename({ name, onClose }: Props) {
  const [, navigate] = useLocation();
  return (
    <FormDialog
      title={`Rename ${name}`}
      label="Rename"
      fields={[
        {
          name: 'name',
          label: 'New name',
          value: name,
          hint: 'The job keeps its history. Jobs that run after it are updated. If you apply jobs from files, change the name there, too. Another team can only change the job if the names of its secrets have the prefix of that team.',
        },
      ]}
      submit={async ({ name: to = '' }) => {
        await request('POST /v1/jobs/{job}/rename', { path: { job: name }, body: { name: to } });
        navigate(jobPath(to));
        return null;
      }}
      onClose={onClose}
    />
  );
}
