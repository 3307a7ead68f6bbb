import { useQuery } from '@tanstack/react-query';
import { ChartColumn, Pencil, Trash2 } from 'lucide-react';
import { useState } from 'react';

import { api, fetchAll, type Schemas, unwrap } from '../api/client';
import { formText, Select } from '../components/Field';
import { Page } from '../components/Page';
import { EmptyState, Loaded } from '../components/States';
import { formatDateTime } from '../format';
import { BytesField, NumberField, optionsOf } from '../forms/Fields';
import { type Dialogs, EditDialog, RowMenu, useDialogs } from '../forms/Forms';
import { Identity } from '../forms/Identity';
import { formBytes, formNumber, withEdits } from '../forms/values';
import { adminText, effectsText, formsText } from '../messages';
import { BudgetCard, budgetName, countsBytes, formatOf } from './BudgetCard';
import { withCompanyName } from './companyName';
import { type LimitTarget, readThresholds, ThresholdFields, useTargetFields } from './limits';
import { AddButton } from './parts';
import { LIMIT_SETTERS, useActsAs } from './roles';

type Budget = Schemas['Budget'];
type Target = LimitTarget<Budget['target_type']>;

const text = adminText.budgets;
const PATH = '/api/v1/budgets/{target_type}/{target_id}';
const refreshes = ['budgets'];

function BudgetDialog(props: { target?: Target; budget?: Budget; onClose: () => void }) {
  const { target, budget, onClose } = props;
  const targets = useTargetFields(['user', 'group', 'tenant', 'partner'], target);
  const [kind, setKind] = useState(budget?.kind ?? 'egress_bytes');
  const read = async (form: FormData) => {
    const { target_type, target_id } = targets.read();
    const params = { path: { target_type, target_id } };
    const next = {
      kind,
      period: budget?.period ?? (formText(form, 'period') as Budget['period']),
      limit: (countsBytes(kind) ? formBytes : formNumber)(form, 'limit') ?? 0,
      ...readThresholds(form),
    };
    const { budgets } = await unwrap(api.GET(PATH, { params }));
    const old = budgets.find((one) => one.kind === kind && one.period === next.period);
    return { params, old, body: budget && old ? withEdits(budget, next, old) : next };
  };
  const save = async (form: FormData) => {
    const { params, body } = await read(form);
    return api.PUT(PATH, { params, body });
  };
  const effects = async (form: FormData) => {
    const { old, body } = await read(form);
    if (!old) return [];
    const format = formatOf(kind);
    const name = withCompanyName(old).target_name;
    return [
      !budget && effectsText.replacesBudget(name, format(old.limit), format(body.limit)),
      old.used < old.limit &&
        old.used >= body.limit &&
        effectsText.budgetSpent(format(old.used), formatDateTime(old.resets_at)),
    ];
  };
  const limit = { name: 'limit', label: text.limit, defaultValue: budget?.limit, required: true };
  const hint = budget ? undefined : text.limitHint;
  return (
    <EditDialog
      title={target ? text.titleFor(target.target_name) : text.add}
      {...{ refreshes, effects, onClose }}
      onSubmit={save}
    >
      {targets.fields}
      <div className="columns">
        <Select
          name="kind"
          label={text.kind}
          options={optionsOf(text.kinds)}
          value={kind}
          onChange={(event) => setKind(event.target.value as Budget['kind'])}
          disabled={budget !== undefined}
        />
        <Select
          name="period"
          label={text.period}
          options={optionsOf(text.periods)}
          defaultValue={budget?.period}
          disabled={budget !== undefined}
        />
      </div>
      {countsBytes(kind) ? (
        <BytesField {...limit} hint={hint} />
      ) : (
        <NumberField {...limit} hint={hint} min={0} />
      )}
      <ThresholdFields values={budget} />
    </EditDialog>
  );
}

function Header({ budget, dialogs }: { budget: Budget; dialogs: Dialogs }) {
  const { target_type, target_id, target_name, kind, period } = budget;
  const canSet = useActsAs()(LIMIT_SETTERS[target_type]);
  const edit = () =>
    dialogs.open((onClose) => <BudgetDialog target={budget} {...{ budget, onClose }} />);
  const remove = () =>
    dialogs.confirm({
      title: adminText.deleteTitle(budgetName(budget)),
      message: text.removeWarning,
      submitLabel: formsText.delete,
      refreshes,
      onSubmit: () =>
        api.DELETE(PATH, { params: { path: { target_type, target_id }, query: { kind, period } } }),
    });
  return (
    <div className="row">
      <div className="grow">
        <Identity type={target_type} name={target_name} detail={adminText.levels[target_type]} />
      </div>
      <RowMenu
        name={budgetName(budget)}
        items={[
          canSet && { label: formsText.edit, icon: Pencil, onSelect: edit },
          canSet && { label: formsText.delete, icon: Trash2, danger: true, onSelect: remove },
        ]}
      />
    </div>
  );
}

/** The budgets of the user's tenant, or those of `target` alone. */
export function BudgetList({ target }: { target?: Target }) {
  const dialogs = useDialogs();
  const budgets = useQuery({
    queryKey: ['budgets', target?.target_id],
    queryFn: () =>
      fetchAll(
        (query) =>
          target
            ? api.GET(PATH, { params: { path: target } })
            : api.GET('/api/v1/budgets', { params: { query } }),
        (page) => page.budgets.map(withCompanyName),
      ),
    refetchInterval: 5000,
  });
  return (
    <>
      <Loaded query={budgets}>
        {(list) =>
          list.length === 0 ? (
            <EmptyState icon={ChartColumn} title={text.empty} hint={text.emptyHint} />
          ) : (
            <ul className="plain-list cards" aria-label={text.title}>
              {list.map((budget) => (
                <BudgetCard
                  key={budget.id}
                  budget={budget}
                  header={<Header {...{ budget, dialogs }} />}
                />
              ))}
            </ul>
          )
        }
      </Loaded>
      {dialogs.element}
    </>
  );
}

export function AddBudget({ target }: { target?: Target }) {
  const dialogs = useDialogs();
  const add = () => dialogs.open((onClose) => <BudgetDialog {...{ target, onClose }} />);
  return (
    <>
      <AddButton label={text.add} onClick={add} />
      {dialogs.element}
    </>
  );
}

export function Budgets() {
  return (
    <Page title={text.title} description={text.description} actions={<AddBudget />}>
      <BudgetList />
    </Page>
  );
}
