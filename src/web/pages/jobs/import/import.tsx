import { useState } from 'react';
import type { CrontabPlan } from '../../../../../dist/api-types.d.ts';
import { useMay } from '../../../api/offers.ts';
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
  const mayImport = useMay('POST /v1/crontab-files');
  const [planned, setPlanned] = useState<{ readonly upload: Upload; readonly plan: CrontabPlan } | null>(null);
  return (
    <>
      <Crumbs above={[['Jobs', '/jobs']]} here="Import" />
      <div className="head">
        <h1>Import a crontab</h1>
        <span className="push" />
        <DocLink page="migrate/from-cron">How lines are converted</DocLink>
      </div>
      {mayImport ? (
        <Source hasPlan={planned !== null} onPlan={setPlanned} />
      ) : (
        mayImport === false && <Notice title="You can't create jobs.">It requires the operator role.</Notice>
      )}
      {planned !== null && <Plan {...planned} />}
    </>
  );
}
