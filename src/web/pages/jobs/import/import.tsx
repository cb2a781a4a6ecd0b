import { useState } from 'react';
import type { CrontabPlan } from '../../../../../dist/api-types.d.ts';
import { useRefusal } from '../../../api/session.ts';
import { Crumbs } from '../../../components/crumbs.tsx';
import { DocLink } from '../../../components/doc-link.tsx';
import { Notice } from '../../../components/notice.tsx';
import { useTitle } from '../../../components/use-title.ts';
import { Plan } from './plan.tsx';
import { Source, type Upload } from './source.tsx';
import './import.css';

/** Creates jobs from a crontab. The server converts it with the importer of `carillon jobs import`. */
export default function ImportPage() {
  useTitle('Import a crontab');
  const refusal = useRefusal('operator');
  const [planned, setPlanned] = useState<{ readonly upload: Upload; readonly plan: CrontabPlan } | null>(null);
  return (
    <>
      <Crumbs above={[['Jobs', '/jobs']]} here="Import" />
      <div className="head">
        <h1>Import a crontab</h1>
        <span className="push" />
        <DocLink page="migrate/from-cron">How lines are converted</DocLink>
      </div>
      {refusal === null ? (
        <Source hasPlan={planned !== null} onPlan={setPlanned} />
      ) : (
        <Notice title="You can't create jobs.">{refusal}</Notice>
      )}
      {planned !== null && <Plan {...planned} />}
    </>
  );
}
