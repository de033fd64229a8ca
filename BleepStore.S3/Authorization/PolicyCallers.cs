using BleepStore.Api.Authentication.Signatures;
using BleepStore.Api.Rules.Policies;

namespace BleepStore.Api.Authorization;

/// <summary>Converts callers to policy principals.</summary>
internal static class PolicyCallers
{
    public static PolicyCaller Of(Caller caller) => caller is not Caller.Account account
        ? PolicyCaller.Anonymous
        : new PolicyCaller
        {
            AccountIds = [account.AccountId, account.AccountNumber],
            Arn = account.Arn,
            IssuerArn = account.IssuerArn,
            IdentityId = account.IdentityId,
            IsAccountRoot = account.HasFullAccountAccess,
        };
}
