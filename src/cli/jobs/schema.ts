import type { Command } from 'commander';
import { jobFileSchemaText } from '../../state/jobs/definition/file-schema.ts';
import type { CliHost } from '../program/types.ts';

export function addSchemaCommand(jobs: Command, host: CliHost): void {
  jobs
    .command('schema')
    .description('Print the JSON Schema with which editors complete and check job files')
    .action(() => host.output.out(jobFileSchemaText()));
}
