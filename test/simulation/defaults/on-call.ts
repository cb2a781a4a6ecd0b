import type { Cluster } from '../actions/harness/cluster.ts';

const URL = 'http://pager.example/';

/** An on-call service that gets the alerts of our template for PagerDuty, as a default recipient. */
export class OnCall {
  readonly #cluster: Cluster;

  private constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  static async add(cluster: Cluster): Promise<OnCall> {
    const recipes = await cluster.ask<{ service: string; body: string }[]>('GET', '/v1/webhook-recipes');
    const template = recipes.find(({ service }) => service === 'PagerDuty')?.body ?? '';
    await cluster.ask('PUT', '/v1/webhooks/pager', { url: URL, body: template.replace(/\$\{secret\}/, 'key') });
    await cluster.ask('PUT', '/v1/settings', { default_recipients: ['webhook:pager'] });
    return new OnCall(cluster);
  }

  /** Such as `trigger` and `resolve`, with the key of the incident. */
  get events(): readonly { readonly event_action: string; readonly dedup_key: string }[] {
    return this.#cluster.messages.filter(({ to }) => to === URL).map(({ text }) => JSON.parse(text));
  }

  /** The number of incidents that were ever opened, and of those that are still open. */
  get incidents(): { readonly opened: number; readonly open: number } {
    const open = new Set<string>();
    let opened = 0;
    for (const { event_action: action, dedup_key: key } of this.events) {
      opened += Number(action === 'trigger' && !open.has(key));
      if (action === 'trigger') open.add(key);
      else open.delete(key);
    }
    return { opened, open: open.size };
  }
}
