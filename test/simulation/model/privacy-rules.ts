import type { Contradiction, History } from './history.ts';
import { isNotice, titleOf } from './messages.ts';
import { privateLinesOf } from './outputs.ts';
import { addressOf, audienceOf, breakagesOf, markOf, recipientOf, SECRET } from './recipients.ts';

function* checkMessages({ scenario, sent }: History): Generator<Contradiction> {
  const audiences = scenario.jobs.map((job) => ({ job, addresses: audienceOf(scenario, job) }));
  for (const message of sent) {
    const { to } = message;
    const text = `${message.subject}\n${message.text}`;
    const [address = ''] = to.split('?');
    const details = `${to} got ${JSON.stringify(text)}`;
    if (text.includes(SECRET)) yield { rule: 'a message contains the URL of a channel', details };
    for (const { job, addresses } of audiences) {
      // A receiver may quote a message in its response, which a notice must not pass on.
      if (addresses.includes(address) && !isNotice(message)) continue;
      if (text.includes(titleOf(job))) yield { rule: 'a job is reported to others than its recipients', details };
      if (privateLinesOf(scenario, job.name).some((part) => text.includes(part)))
        yield { rule: "a message contains another team's output", details };
    }
  }
}

function* checkPages({ scenario, teamViews }: History): Generator<Contradiction> {
  for (const job of scenario.jobs) {
    const others = scenario.jobs.filter((one) => one !== job);
    const written = breakagesOf(scenario, job).filter((one) => one.job === job.name && one.kind !== 'named');
    const outputs = others.flatMap(({ name }) => privateLinesOf(scenario, name));
    const urls = others.flatMap((one) => [
      `slack.${markOf(one.name)}`,
      `webhook.${markOf(one.name)}`,
      `@${markOf(one.name)}`,
      ...(one.recipients === undefined ? [addressOf(one, 'chat'), addressOf(one, 'webhook')] : []),
    ]);
    for (const { atMs, page, text } of teamViews.filter((view) => view.job === job.name)) {
      const details = `${job.name} read ${page} at ${Math.round(atMs)}: ${text}`;
      const foreign = written.reduce((rest, one) => rest.replaceAll(recipientOf(one).address, ''), text);
      if (outputs.some((part) => text.includes(part))) yield { rule: "a team sees another team's output", details };
      if ([SECRET, ...urls].some((part) => foreign.includes(part)))
        yield { rule: "a team sees the URL or address of another team's channel", details };
    }
  }
}

export function* checkPrivacy(history: History): Generator<Contradiction> {
  yield* checkMessages(history);
  yield* checkPages(history);
}
