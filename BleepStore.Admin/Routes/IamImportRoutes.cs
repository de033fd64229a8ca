using System.Text.Json;
using BleepStore.Configuration;
using BleepStore.Metadata;
using BleepStore.Minio;
using BleepStore.Minio.Import;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.S3.Rules.Policies;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>
/// The admin route that imports MinIO's users, groups, service accounts and policies. The route is available even if MinIO compatibility
/// mode is off.
/// </summary>
internal sealed class IamImportRoutes(
    IMetadataStore metadata,
    IdentityEditor identities,
    MinioKeys keys,
    AdminAccounts accounts,
    RootAccount root,
    ServerRoles roles,
    BleepStoreOptions options,
    AuditLog audit,
    MemoryBudget budget,
    LdapDirectory directory,
    DirectoryIdentities records
) : IAdminRoutes
{
    public static readonly AdminRoute<RawDocument, IamImportReport> ImportMinioIam = new(
        "POST /admin/import/minio-iam",
        "Import MinIO's identities. The body has a property for each file of its export."
    )
    {
        Query =
        [
            Account,
            DryRun,
            Flag("delete", "Delete imported identities that the export lacks."),
            Text("root_user", "Name of MinIO's root user. Defaults to the root access key."),
        ],
        MaxBodyBytes = IamArchive.MaxBytes,
    };

    public IEnumerable<BoundRoute> Routes => [new(ImportMinioIam, ImportAsync)];

    private async ValueTask<AdminResponse> ImportAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var account = await accounts.GetIdAsync(request, cancellationToken);
        var isDryRun = request.Flag("dry_run");
        var delete = request.Flag("delete");
        RequireMemory(
            request.ContentLength is { } length and <= IamArchive.MaxBytes ? IamArchiveSize.Copies * length : 0
        );
        var archive = Parse(await request.ReadBytesAsync(cancellationToken));
        var rootUser = request.Query("root_user") ?? (account == root.Id ? options.Auth.AccessKey : null);
        var plan = new IamImportPlan();
        var planner = new IdentityImportPlanner(identities, keys, archive, account, plan)
        {
            GrantsRoles = account == root.Id && await roles.FindObstacleAsync(cancellationToken) is null,
        };
        try
        {
            var users = await planner.PlanAsync(cancellationToken);
            var directoryUsers = await new DirectoryPlanner(
                directory,
                records,
                identities,
                planner,
                archive,
                plan
            ).PlanAsync(account, delete, cancellationToken);
            await new KeyImportPlanner(metadata, keys, archive, account, rootUser, plan).PlanAsync(
                users,
                directoryUsers,
                delete,
                cancellationToken
            );
        }
        catch (LdapException e)
        {
            return LdapRoutes.Unavailable(
                $"Nothing was imported, because the archive has LDAP users and the directory cannot be read. {e.Message}"
            );
        }
        catch (PolicyException e)
        {
            return AdminResponse.BadRequest(e.Message);
        }

        await planner.PlanDeletionsAsync(delete, cancellationToken);
        return AdminResponse.Ok(
            await plan.ExecuteAsync(isDryRun, (subject, verb) => Audit(request.Audit, subject, verb), cancellationToken)
        );
    }

    // One audit record cannot hold thousands of names, so each change gets its own record with the same request ID.
    private void Audit(AuditRecord request, string subject, string verb)
    {
        var record = request.CreateRelated();
        record.Resource = subject;
        record.Status = StatusCodes.Status200OK;
        record.Details.Add(("change", verb));
        audit.Write(record);
    }

    private void RequireMemory(long bytes)
    {
        if (bytes > budget.MaxDocumentBytes)
        {
            throw new AdminException(
                AdminResponse.BadRequest(
                    $"The import needs at least {bytes >> 20} MiB of memory, but one request can use only {budget.MaxDocumentBytes >> 20} MiB. "
                        + "Give the server more memory, or raise limits.request_memory."
                )
            );
        }
    }

    private IamArchive Parse(byte[] body)
    {
        try
        {
            var size = new IamArchiveSize();
            size.Add(body, entryDepth: 2);
            RequireMemory(size.ImportBytes);
            return JsonSerializer.Deserialize(body, IamArchiveJson.Default.IamArchive) is { IsComplete: true } archive
                ? archive
                : throw new AdminException(
                    AdminResponse.BadRequest(
                        "The body must have policies, users, groups, svcaccts, user_mappings and group_mappings."
                    )
                );
        }
        catch (InvalidDataException e)
        {
            throw new AdminException(AdminResponse.BadRequest(e.Message), e);
        }
        catch (JsonException e)
        {
            throw new AdminException(
                AdminResponse.BadRequest(
                    $"The IAM export has an invalid value at {e.Path ?? $"byte {e.BytePositionInLine}"}."
                ),
                e
            );
        }
    }
}
